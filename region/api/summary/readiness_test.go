package summary

import (
	"slices"
	"testing"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestARegionIsReadyOnlyIfAllItsNodesHaveTriedAndSucceeded(t *testing.T) {
	sink := &watershedv1.Obstacle{Check: "sink", Level: warning, Job: "surge", Subject: "lake", Text: "can't write", BlocksFlip: true}
	meet := func(o *watershedv1.Obstacle, nodes ...string) func(*world) {
		return func(w *world) {
			for _, id := range nodes {
				w.node(id).Trial.Obstacles = []*watershedv1.Obstacle{o}
			}
		}
	}
	for name, c := range map[string]struct {
		change         func(*world)
		state, serving string
		blocks         bool
	}{
		"all works":                {meet(nil), "ready", fine, false},
		"no backup":                {meet(&watershedv1.Obstacle{Check: "checkpoints", Level: note}, "b0"), "ready", fine, false},
		"a halted mirror":          {meet(&watershedv1.Obstacle{Check: "mirror", Level: warning}, "b0"), "unready", warning, false},
		"one node lacks a sink":    {meet(sink, "b2"), "unready", warning, true},
		"so does one of the owner": {meet(sink, "b1", "b2", "a0"), "unready", warning, true},
		"the sink is down for all": {meet(sink, "a0", "a1", "a2", "b0", "b1", "b2"), "unready", warning, false},
		"a node has just started":  {func(w *world) { w.node("b1").Trial = nil }, unknown, fine, false},
		"it is behind":             {func(w *world) { w.node("b1").Status.Links[0].BehindMs = minute }, "unready", fine, false},
		"it would lack votes":      {func(w *world) { w.node("a1").Status.Shards[0].Lacking = []string{"w"} }, "unready", warning, false},
		"it is lost":               {func(w *world) { w.silence("b") }, "unready", critical, false},
	} {
		w := newWorld(6)
		for _, r := range w.Regions {
			for _, n := range r.Nodes {
				n.Trial = &reportv1.Trial{}
			}
		}
		c.change(w)
		b := New(w.Input).Readiness().Regions[1]
		blocks := slices.ContainsFunc(b.Obstacles, (*watershedv1.Obstacle).GetBlocksFlip)
		if serving := w.overview().Answers[0]; b.State != c.state || blocks != c.blocks || len(b.Obstacles) > 1 || serving.Level != c.serving {
			t.Errorf("%s: %v\n%v", name, b, serving)
		}
	}
}

func TestALostRegionWaitsForADecisionAndIsNoStallOfEachJob(t *testing.T) {
	w := newWorld(6)
	w.silence("b")
	w.node("a0").Status.Links[0].ShardsDown = 2
	w.job("a0").Stalls = []*watershedv1.Stall{{Kind: "peer", Region: "a", Subject: "b", Cause: "rpc error"}}
	answers := w.overview().Answers
	if answers[1].Counts["stall"] > 0 || answers[3].Findings[0].Command != "watershed region away b" {
		t.Errorf("%v\n%v", answers[1], answers[3])
	}
}

func TestTheOverviewTellsOfMissingBackupsAndOfGenerationsThatDoNotServe(t *testing.T) {
	w := newWorld(6)
	w.node("b0").Trial = &reportv1.Trial{Obstacles: []*watershedv1.Obstacle{{Check: "checkpoints", Level: note}}}
	told := w.node("a0").Status
	told.Jobs = append(told.Jobs, &reportv1.JobStatus{Job: &watershedv1.JobOverview{Name: "surge-1", State: "replaced"}})
	if o := w.overview(); o.Regions[0].NoCheckpoints || !o.Regions[1].NoCheckpoints || o.JobCount != 2 || o.OtherGenerations != 1 {
		t.Error(o)
	}
}

func TestARegionThatTheOthersDoNotCountIsNeitherFineNorReady(t *testing.T) {
	w := newWorld(6)
	w.region("b").Region.Stage = "added"
	if got := w.overview().Answers[0]; got.Level != fine {
		t.Errorf("with a rebuilt founder: %v", got)
	}

	w.add("c", 3, "a", "b").Region.Stage = "added"
	const want = "Region c is running but not admitted, so its records and writes are not counted in a and b."
	if got := w.overview().Answers[0]; got.Level != critical || got.Text != want {
		t.Errorf("with a region that was not admitted: %v", got)
	}
	if c := New(w.Input).Readiness().Regions[2]; c.State != "unready" || c.Obstacles[0].Text != want {
		t.Errorf("its readiness: %v", c)
	}
}
