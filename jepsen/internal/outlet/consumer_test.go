package outlet

import (
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/versions"
)

func TestARepairedSinkMustSuitTheOneRuleAndTheOlderOnes(t *testing.T) {
	row := func(key string, epoch uint64) Version {
		return Version{Region: "east", Version: versions.Version{ID: versions.ID{Key: key, End: 10}, Rank: versions.Rank{Epoch: epoch}, Shard: "0/1"}}
	}
	retraction := row("stale", 2)
	retraction.Retracted = true
	sweep := row("sweep", 2)
	sweep.Retracted = true
	sweep.Sweep = true
	swept := []Version{row("stale", 1), row("right", 2), sweep}
	repairs := Costs{Repairs: true}
	removed := Costs{Repairs: true, Removed: []string{"east"}}
	for name, c := range map[string]struct {
		costs Costs
		sink  Outlet
		view  []Version
		right bool
	}{
		"a sweep, before repairs":           {view: swept, right: true},
		"a sweep at a webhook":              {costs: repairs, sink: Outlet{WriteOnly: true}, view: swept, right: true},
		"only a sweep":                      {costs: repairs, view: swept},
		"a sweep and a retraction":          {costs: repairs, view: append([]Version{retraction}, swept...), right: true},
		"a sweep voids a row that is right": {costs: repairs, view: []Version{row("right", 1), sweep}},
		"a removed region's topic has it":   {costs: removed, sink: Outlet{Regional: true}, view: []Version{row("right", 1)}},
		"a removed region's file has it":    {costs: removed, view: []Version{row("right", 1)}, right: true},
	} {
		err := c.costs.JudgeConsumers(c.sink, c.view, false, func(rows []versions.Version) error {
			return stream.CompareLines(lists.Map(rows, func(v versions.Version) string { return v.ID.Key }), []string{"right"})
		})
		if (err == nil) != c.right {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
