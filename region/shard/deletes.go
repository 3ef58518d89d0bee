package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// The horizon does not wait for an idle partition, which may yet bring a version from before an expired delete. So the leader spares
// such deletes while they are few, and the shard counts the versions that come after theirs may have gone.

// Sparing tells NextExpire which expired deletes to keep, and counts them.
type Sparing struct {
	From   int64 // the time of the earliest
	Spared int
}

// spares reports whether a delete is kept, and counts it then. A nil Sparing keeps none.
func (s *Sparing) spares(time int64) bool {
	if s == nil || time < s.From {
		return false
	}
	s.Spared++
	return true
}

// TablesPassed returns the least watermark of the partitions of the generation's tables, idle or not.
func (g *Generation) TablesPassed() int64 {
	inputs := g.Plan.Sources()
	passed := int64(crdt.MaxTime)
	for _, origin := range g.Origins() {
		for st := range g.Sources(origin) {
			if inputs[st.Source.Input].Table && !st.clock {
				passed = min(passed, st.Point.Watermark)
			}
		}
	}
	return passed
}

// droppedDeletes is what a generation remembers of the deletes that it has dropped. It is part of no digest.
type droppedDeletes struct {
	latest  int64  // the time of the latest
	overdue uint64 // versions that came after a delete had gone which was not older
}

// Overdue returns how many versions may have brought a deleted row back.
func (g *Generation) Overdue() uint64 {
	if g.dropped == nil {
		return 0
	}
	return g.dropped.overdue
}

func droppedKey(id crdt.GenerationID) []byte { return name(nameDropped, id[:]) }

func (d droppedDeletes) encode() []byte {
	return appendUvarint(appendVarint([]byte{catalog.RecordVersion}, d.latest), d.overdue)
}

func readDropped(r *catalog.Reader) *droppedDeletes {
	r.RecordVersion()
	return &droppedDeletes{latest: r.Varint(), overdue: r.Uvarint()}
}

func (l *loader) dropped(name, value *catalog.Reader) { l.of(name).dropped = readDropped(value) }

// splitDropped returns a part's record. Readers add up the shards' counts, so only the first part keeps it.
func splitDropped(value []byte, part int) []byte {
	d := readDropped(readerOf(value))
	if part > 0 {
		d.overdue = 0
	}
	return d.encode()
}

func (a *applier) putDropped(g *Generation, d droppedDeletes) {
	if g.dropped == nil || *g.dropped != d {
		g.dropped = &d
		a.Set(droppedKey(g.ID), d.encode())
	}
}

// noteDropped records the times of deletes that have gone.
func (a *applier) noteDropped(g *Generation, times []int64) {
	if len(times) == 0 {
		return
	}
	latest := slices.Max(times)
	if g.dropped != nil {
		latest = max(latest, g.dropped.latest)
	}
	a.putDropped(g, droppedDeletes{latest: latest, overdue: g.Overdue()})
}

// countOverdue counts the versions among some deltas that a dropped delete might have hidden.
func (a *applier) countOverdue(g *Generation, deltas []crdt.Delta) {
	if g.dropped == nil {
		return
	}
	d := *g.dropped
	for _, delta := range deltas {
		var c record.Cell
		if rows.DropsDeletes(g.Plan, delta.Slot) && c.Read(delta.Cell) == nil && !rows.Deletes(&c) && c.Since <= d.latest {
			d.overdue++
		}
	}
	a.putDropped(g, d)
}
