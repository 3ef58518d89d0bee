package coordinator

import (
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// shareEvery is how often rates are divided again, by what is left to read.
	shareEvery = 2 * time.Second
	// equalPart is the part of a rate that all sources share equally, so that one which has just got records need not wait.
	equalPart = 0.1
)

// unpaused removes the tasks of paused generations.
func unpaused(reg *catalog.Catalog, tasks []Task) []Task {
	return slices.DeleteFunc(tasks, func(t Task) bool { return reg.Paused(t.Generation) })
}

// shares divides each limited generation's rate among its assigned sources, mostly by what they have left to read. So they all arrive
// at about the same time, and none runs far ahead of the watermark. It is a pure function.
func shares(reg *catalog.Catalog, assigned map[Task]string, reported map[Task]SourceStatus) map[Task]float64 {
	type total struct{ sources, left float64 }
	out, totals := map[Task]float64{}, map[catalog.Generation]total{}
	limited := slices.DeleteFunc(slices.Collect(maps.Keys(assigned)), func(t Task) bool { return reg.Generation(t.Generation).Rate <= 0 })
	for _, t := range limited {
		g := reg.Generation(t.Generation)
		totals[g] = total{totals[g].sources + 1, totals[g].left + left(reported[t])}
	}
	for _, t := range limited {
		g := reg.Generation(t.Generation)
		all := totals[g]
		part := 1 / all.sources
		if all.left > 0 {
			part = equalPart*part + (1-equalPart)*left(reported[t])/all.left
		}
		out[t] = float64(g.Rate) * part
	}
	return out
}

// left returns how many offsets a source has yet to read, as far as its worker knows and can read them.
func left(s SourceStatus) float64 {
	if !s.Reads {
		return 0
	}
	return float64(offsets.Between(s.Read, s.LogEnd))
}
