package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A horizon rises whether or not it passes any row. So a job that OnlyDelivers remembers its oldest window, and queries can tell whether
// rows were dropped.

// holderOf returns the stage whose slots make up a job's rows.
func holderOf(p *plan.Plan) *plan.Stage {
	if p.Last().Computed != nil {
		return p.First()
	}
	return p.Last()
}

// Dropped returns the range of window ends in which the shard has dropped rows of a job that OnlyDelivers. It is not ok if there are none.
func (g *Generation) Dropped() (first, last int64, ok bool) {
	if !g.Plan.OnlyDelivers || g.oldest == nil {
		return 0, 0, false
	}
	horizon := g.Stage(holderOf(g.Plan).Number).Horizon
	return *g.oldest, horizon, *g.oldest <= horizon
}

// noteOldest takes slots that a stage of an edited generation stores, in the order of their times.
func (a *applier) noteOldest(g *Generation, stage int, deltas []crdt.Delta) {
	holder := holderOf(g.Plan)
	if !g.Plan.OnlyDelivers || stage != holder.Number || len(deltas) == 0 || a.st.Format < format.Newest {
		return
	}
	end, _ := holder.Window.Windows(deltas[0].Slot.Time, deltas[0].Slot.Class)
	if g.oldest == nil || end < *g.oldest {
		g.oldest = new(end)
		a.Set(oldestKey(g.ID), appendVarint([]byte{catalog.RecordVersion}, end))
	}
}

func oldestKey(id crdt.GenerationID) []byte { return name(nameOldest, id[:]) }

func (l *loader) oldest(name, value *catalog.Reader) {
	value.RecordVersion()
	l.of(name).oldest = new(value.Varint())
}
