package coordinator

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// shareEvery is how often rates are divided again, by what is left to read.
	shareEvery = 2 * time.Second
	// equalPart is the part of a rate that all sources share equally, so that one which has just got records need not wait.
	equalPart = 0.1
)

// unpaused removes the tasks of paused generations, except those that are finishing a backlog.
func unpaused(reg *catalog.Catalog, tasks []Task, finishing ...crdt.GenerationID) []Task {
	return slices.DeleteFunc(tasks, func(t Task) bool { return reg.Paused(t.Generation) && !slices.Contains(finishing, t.Generation) })
}

// noteFinishing finds the paused generations that are Options.WithinBulk. One whose shards don't answer stays as it was.
func (c *Coordinator) noteFinishing(ctx context.Context) {
	if c.o.WithinBulk == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	c.mu.Lock()
	before := c.mu.finishing
	c.mu.Unlock()
	var finishing []crdt.GenerationID
	state := c.o.Shards.State(0)
	for _, g := range state.Generations() {
		if !state.Catalog().Paused(g.ID) || g.Dormant() {
			continue
		}
		if within, err := c.o.WithinBulk(ctx, state, g); within || (err != nil && slices.Contains(before, g.ID)) {
			finishing = append(finishing, g.ID)
			if !slices.Contains(before, g.ID) {
				c.o.Logger.Info("a paused job reads on to the end of its backlog, since it has no consistent rows before that", "job", g.Plan.Name)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(finishing, before) {
		c.mu.finishing, c.mu.current = finishing, time.Time{}
	}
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
