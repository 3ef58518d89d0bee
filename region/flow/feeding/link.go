package feeding

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// link says which slots of the next stage the rows of a window can feed.
type link struct {
	from, to keyspace.Window
	lag      int64 // how far before its window's last millisecond a row may be placed
	anyTime  bool  // the rows are a global stage's, and may be placed at any time
	byStart  bool  // a row is placed at its window's start
	sorted   int   // how many of the first members of a row's key begin the next key too, if a window's rows feed one slot time
	records  bool  // each slot of the fed stage keeps one record
	stays    bool  // see plan.Plan.Stays
	byKey    bool  // besides, the rows are aggregates of fixed windows, so those that feed a slot can be read by its key
	keyless  bool  // the fed stage is a join that has all its rows on one shard
	moves    bool  // the input has a plan.Sort, so a changed row may move to another slot
	inOrder  bool  // a topic gets the rows at once, and in an order that the chunks of a round don't have
	filtered bool  // by a plan.PeakFilter, so one changed row can decide whether the others of its window are fed
}

func newLink(p *plan.Plan, e plan.Edge) link {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	l, reads, next := link{from: from.Window, to: to.Window, records: to.Keys().Named}, from, to
	if p.Detours(e) {
		l.moves = to.Inputs[e.Input].Sort != nil
		l.keyless = len(to.Inputs[e.Input].Key) == 0 && to.Needs().Pairs
		return l
	}
	if reads.Keys().Named && !next.Inherits { // a row may have the time of its record
		l.lag = from.Window.Period() + e.Lag
	}
	in := &next.Inputs[e.Input]
	l.byStart, l.anyTime = in.ByStart, in.ByEventTime
	l.keyless = len(in.Key) == 0 && next.Needs().Pairs
	l.moves = in.Sort != nil
	l.inOrder = p.OrdersAtOnce() && !to.IsPreview()
	l.filtered = next.PeakFilterOf(e.Input) != nil
	l.stays = p.Stays(e)
	l.byKey = l.stays && !l.byStart && !l.anyTime && !reads.Keys().Named && reads.Computed == nil && (l.from.Kind == keyspace.Tumbling || l.from.Sliced())
	if (!next.Inherits && l.from.Kind != keyspace.Global) || l.from.Kind == keyspace.Session || l.anyTime {
		return l
	}
	l.sorted = p.SameMembers(e)
	return l
}

// slotTime returns the time of the slots that a row is placed in.
func (l link) slotTime(placed int64) int64 {
	time, _, _ := l.to.Place(placed, crdt.MinTime, 0)
	return time
}

// firstFed returns the least slot time that the window which ends at end can feed.
func (l link) firstFed(end int64) int64 {
	if l.anyTime {
		return crdt.MinTime
	}
	if l.byStart {
		return l.slotTime(l.from.Start(end))
	}
	return l.slotTime(end - 1 - l.lag)
}

// fedBy returns the parts that the windows from one end to another can feed.
func (l link) fedBy(first, last int64) span {
	if l.anyTime {
		return everything
	}
	return spanOfTimes(l.firstFed(first), l.slotTime(last-1))
}

// before returns a window end at and below which no row feeds a slot time, or any later one.
func (l link) before(slotTime int64) int64 {
	if slotTime == crdt.MinTime || l.anyTime {
		return crdt.MinTime
	}
	return l.to.Start(slotTime)
}

// frontier returns a place before which neither a row nor any that is read after it feeds a slot.
func (l link) frontier(row *rows.Row) crdt.Slot {
	place := crdt.Slot{Time: l.firstFed(row.End)}
	for _, member := range row.KeyValues[:l.sorted] {
		place.Key = member.AppendKey(place.Key)
	}
	return place
}
