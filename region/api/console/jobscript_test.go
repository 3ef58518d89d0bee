package console

import (
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/browser"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestABadDayOfAJobIsAccessible(t *testing.T) {
	a, long := newJobAPI(t), strings.Repeat("long", 15)
	for i := range 30 {
		a.job.Sources = append(a.job.Sources, rideSource(i, 5_000_000+int64(i), 900, 200, 40, 10, 84))
	}
	a.job.Sources[3].Stopped = "its log was cut: records from offset 1234 on are gone"
	a.job.LeftOut = []*watershedv1.LeftOut{{Outcome: "invalid", Source: "east/rides/0", Reason: hostile + long}, {Outcome: "late", Source: "east/rides/1", Reason: "it is 3m late"}}
	a.job.Stalls = []*watershedv1.Stall{{Kind: "rows", Region: "west", Subject: "kafka", ForMs: 90_000, Due: "a batch", Cause: "no broker answers"}}
	a.job.Progress = &watershedv1.Progress{RecordsLeft: 20_000}
	a.job.Lineage = &watershedv1.Lineage{Job: "fares", Timeline: []*watershedv1.Segment{{AfterMs: crdt.MinTime, Generation: "fares-v1"}},
		Generations: []*watershedv1.Generation{{Name: "fares-v1", State: "running"}, {Name: "fares-v2", State: "replaying"}}}
	a.rows, a.row = 30, func(i int) *watershedv1.Row {
		return fareRow(100, []string{hostile, long, strconv.Itoa(i)}[min(i, 2)], crdt.Int(int64(9000/(i+1))))
	}
	o := &watershedv1.OverviewResponse{Jobs: []*watershedv1.JobOverview{
		{Name: "fares", State: "running", Level: critical, Text: "Rows of fares wait for kafka.", WatermarkMs: new(int64(5_000_000)), RecordsPerSecond: 12_345,
			Waiting: []*watershedv1.WaitingRows{{Region: "west", Sink: "kafka", Error: "no broker answers", Shards: 2}}},
		{Name: long, State: "paused", Level: fine}, {Name: "cities", State: "running", Level: fine, Pipe: true},
	}}
	a.answer("OverviewService/Overview", o)
	address := serve(t, a.console)
	p := browser.Open(t, address+jobPath("fares"))
	p.Audit("bad-day-job")

	// A refresh leaves the filter as it is being typed.
	p.Type("[name='key.city']", "Os")
	o.Jobs[0].Text = "It is late."
	a.answer("OverviewService/Overview", o)
	refresh(p)
	p.Await("#notices", "It is late.")
	expectTrue(t, p, `document.activeElement.value == "Os"`)

	a.answer("JobService/List", &watershedv1.ListJobsResponse{Jobs: []*watershedv1.Job{{Name: "cities", Pipe: true}, a.job, {Name: long, Pipe: true}}})
	a.answer("TableService/List", &watershedv1.ListTablesResponse{Tables: []*watershedv1.Table{{Name: "seats", Type: "owned", Durability: "quorum", TtlMs: 600_000}}})
	p.Go(address + jobsPath)
	p.Audit("bad-day-jobs")
	p.Go(address + link(sqlPath, "from", "fares"))
	p.Click("summary", "fares")
	p.Audit("bad-day-sql")
}
