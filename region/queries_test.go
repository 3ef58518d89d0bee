package region

import (
	"context"
	"fmt"
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestRunningQueriesAndCostsAreNarrowedByGrants(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	const queries, costs = watershedv1.OverviewService_Queries_FullMethodName, watershedv1.OverviewService_Costs_FullMethodName
	running, stop := context.WithCancel(t.Context())
	defer stop()
	watch, err := watershedv1.NewStateServiceClient(d.conns["boards"]).Watch(running, &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "payroll"}})
	d.must(err)
	_, err = watch.Recv()
	d.must(err)
	// The client reads no row, so the statement runs until the connection ends.
	conn := d.connectSQL("payroll").PgConn()
	conn.Exec(running, "SELECT repeat('salary', 10000) FROM generate_series(1, 10000)")

	d.await("admins", queries, &watershedv1.QueriesRequest{}, "salary")
	for team, want := range map[string][2]bool{"admins": {true, true}, "payroll": {true, true}, "boards": {true, false}, "oncall": {true, false}, "adverts": {}} {
		said, _ := d.call(team, queries, &watershedv1.QueriesRequest{})
		if got := [2]bool{strings.Contains(said, "payroll"), strings.Contains(said, "salary")}; got != want {
			t.Errorf("%s sees the watch and the SQL: %v; want %v: %s", team, got, want, said)
		}
	}
	stop()
	d.must(conn.Conn().Close())
	until(t, "the queries to end", func(context.Context) error {
		if said, _ := d.call("admins", queries, &watershedv1.QueriesRequest{}); strings.Contains(said, "kind") {
			return fmt.Errorf("still running: %s", said)
		}
		return nil
	})

	d.await("oncall", costs, &watershedv1.CostsRequest{Job: "payroll"}, "busy_cores")
	if said, _ := d.call("adverts", costs, &watershedv1.CostsRequest{Job: "payroll"}); strings.Contains(said, "payroll") {
		t.Errorf("another team sees %s", said)
	}
	jobs, err := watershedv1.NewJobServiceClient(d.conns["boards"]).List(t.Context(), &watershedv1.ListJobsRequest{FilesOnly: true})
	if d.must(err); fmt.Sprint(jobs.GetJobs()[0].GetTeams()) != "[payroll]" {
		t.Errorf("the job's teams are %v", jobs.GetJobs()[0].GetTeams())
	}
}
