package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestJobsShowTheirScopeTeamsAndCosts(t *testing.T) {
	a := newJobAPI(t)
	a.job.Teams = []string{"pricing", "ops"}
	cost := &watershedv1.Cost{BusyCores: 1.25, StateBytes: 3 << 20, Backpressure: 0.8}
	a.answer("OverviewService/Overview", &watershedv1.OverviewResponse{Jobs: []*watershedv1.JobOverview{
		{Name: "fares", State: "running", Level: fine, Regional: &watershedv1.Regional{Regions: []string{"east"}}},
	}})
	a.answer("OverviewService/Costs", &watershedv1.CostsResponse{Jobs: []*watershedv1.JobCost{{
		Name: "fares", Cost: cost, Sinks: []*watershedv1.SinkCost{{Sink: "kafka", Backpressure: 0.7}},
		Stages:  []*watershedv1.StageCost{{Stage: "(last)", Cost: cost, BusyCores: map[string]float64{"read": 1, "emit": 0.25}}},
		History: []*watershedv1.Figure{{Name: "busy_cores", Values: []float32{-1, 2, 1}}},
	}}})
	a.page(jobsPath).says("Running Only east pricing, ops – 0 0 1.250 3 MiB 80%")
	page := a.page(jobPath("fares")).lacks("(last)")
	page.expect(t, http.StatusOK, "graph", "rides topic", "fares aggregates 1.250 cores · 3 MiB 80% backpressure", "fares-out kafka sink 70% backpressure")
	page.expect(t, http.StatusOK, "cost", "fares 1.250 emit 0.250, read 1.000 3 MiB 80%")
	page.expect(t, http.StatusOK, "history", "Busy cores, at most 2.000", "eu-west owns shard 1")
}

func TestCheckpointsAndQueriesAreListed(t *testing.T) {
	f := newFake(t)
	page := f.get(checkpointsPath)
	page.expect(t, http.StatusOK, "main", "s3://rides", "Cut 6 can't be read", "before-upgrade", "Member 8 ", "5 MiB")
	f.get(queriesPath).expect(t, http.StatusOK, "queries", "GROUP BY 1 sql", "ana 10.0.4.7:50112 us-east-1", "surge watch")
}

func TestANodeShowsItsCommitAndKeepsItsPortWhole(t *testing.T) {
	for _, c := range []struct{ version, address, build, parts string }{
		{"v1.2.0", "10.0.0.1:7401", "v1.2.0", "10.0.0.1:7401"},
		{"v0.0.0-20261231120000-5e0d1c7a0b1c+dirty", "us1.example.org:7401", "5e0d1c7a0b1c+dirty", "us1. example. org:7401"},
		{"v1.2.1-0.20261231120000-5e0d1c7a0b1c", "[::1]:7401", "5e0d1c7a0b1c", "[::1]:7401"},
	} {
		n := newNodeRow(&watershedv1.NodeOverview{Version: c.version, Grpc: c.address})
		if n.Build() != c.build || !slices.Equal(n.Address(), strings.Fields(c.parts)) {
			t.Errorf("%s at %s is shown as %s at %q", c.version, c.address, n.Build(), n.Address())
		}
	}
}
