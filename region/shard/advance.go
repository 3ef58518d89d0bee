package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// sameHistory reports whether two points at one offset can belong to one log. A source that has ended keeps its offset and
// has the greatest watermark.
func sameHistory(p, q crdt.Point) bool {
	if p.Cutover != q.Cutover {
		return p.Agrees(q)
	}
	if p.Watermark != q.Watermark && p.Watermark != crdt.MaxTime && q.Watermark != crdt.MaxTime {
		return false
	}
	p.Watermark = q.Watermark
	return p == q
}

// atOrBelow reports whether p is at or below q judging only by the two points. At equal offsets their hashes must be equal
// too; at a lower offset nothing here proves that p is of the same log.
func atOrBelow(p, q crdt.Point) bool {
	if p.Offset == q.Offset {
		return sameHistory(p, q) && !IsAhead(p, q)
	}
	return p.Offset < q.Offset
}

// IsAhead reports whether p takes the place of q, which has the same offset and history.
func IsAhead(p, q crdt.Point) bool {
	if ended := p.Watermark == crdt.MaxTime; p.Cutover != q.Cutover && ended == (q.Watermark == crdt.MaxTime) {
		return p.Supersedes(q)
	}
	return p.Watermark > q.Watermark
}

// CheckFit returns the result code of an Advance at a shard's points, and the sources that mismatch. It tests for a mismatch
// first, then for a duplicate, then whether every range begins at the shard's point.
func CheckFit(own func(crdt.Source) (crdt.Point, bool), ranges []crdt.Range) (Code, []crdt.Source) {
	var mismatched []crdt.Source
	behind, fits := true, true
	for _, x := range ranges {
		p, ok := own(x.Source)
		if !ok {
			behind, fits = false, false
			continue
		}
		other := x.To.Offset == p.Offset && !sameHistory(x.To, p) ||
			x.From.Offset == p.Offset && x.From != p.Mark()
		if other {
			mismatched = append(mismatched, x.Source)
		}
		behind = behind && (x.To.Offset < p.Offset || x.To.Offset == p.Offset && !IsAhead(x.To, p))
		fits = fits && x.From.Offset == p.Offset
	}
	switch {
	case len(mismatched) > 0:
		return Mismatch, mismatched
	case behind:
		return Duplicate, nil
	case fits:
		return Applied, nil
	}
	return Refused, nil
}

// malformed returns what is wrong with an Advance beyond what its decoder checks, or "".
func (a *applier) malformed(g *Generation, c *Advance) string {
	if !a.takes(g, c.Origin) {
		return "its origin is no region of the deployment"
	}
	if len(c.Ranges) == 0 {
		return "it names no source"
	}
	return ""
}

func (a *applier) advance(c *Advance) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	if why := a.malformed(g, c); why != "" {
		a.end(Malformed, "%s", why)
		return
	}
	outcome, mismatched := CheckFit(g.Cursor().Point, c.Ranges)
	a.end(outcome, "")
	if outcome == Applied && c.Origin == a.cfg.Self && a.Leaves() {
		outcome = Refused
		a.end(Refused, "the region is leaving the deployment")
	}
	if outcome == Applied && slices.ContainsFunc(c.Ranges, func(x crdt.Range) bool {
		return a.st.barred(g, x.Source, x.From.Offset, x.To)
	}) {
		outcome = Refused
		a.end(Refused, "it goes beyond a seal")
	}
	if why := a.barredByVerdict(c); outcome == Applied && why != "" {
		outcome = Refused
		a.end(Refused, "%s", why)
	}
	judged := g.againstHorizon(c)
	if outcome == Applied && expiredInFlight(g, judged) {
		outcome = Refused
		a.end(Refused, "some of its records have expired on their way")
	}
	switch outcome {
	case Mismatch:
		a.res.Sources = mismatched
	case Refused:
		for _, x := range c.Ranges {
			if st, ok := g.SourceState(x.Source); ok {
				a.res.Points = append(a.res.Points, crdt.SourcePoint{Source: x.Source, Point: st.Point})
			}
		}
	case Duplicate:
	case Applied:
		g = a.edit(g.ID)
		if g.Plan.Consistent {
			c = a.takeStamped(g, c)
		}
		if c = g.carry(c); !g.Plan.Consistent {
			judged = c
		}
		a.add(g, c)
		a.expectMoves(g, c.Origin, len(c.Ranges))
		for _, x := range c.Ranges {
			before := a.move(g, x.Source, x.To)
			for o, n := range x.To.Counts {
				a.res.Taken[o] += n - min(n, before.Counts[o])
			}
		}
		a.countExpired(g, judged)
		a.countFrozen(g, judged)
		a.countOverdue(g, judged.Deltas)
		a.tick(g)
		for _, x := range a.change.touched { // a plan keeps the points, which have only now moved
			a.openEagerly(g, x.stage.number, x.deltas)
		}
		a.share(g, PeerAdvance)
	}
}

// add merges the cells that the horizon has not passed, and notes which rows they change.
func (a *applier) add(g *Generation, c *Advance) {
	keep := c.Deltas // in the order of their times
	for len(keep) > 0 && keep[0].Slot.Time <= g.Horizon {
		keep = keep[1:]
	}
	if g.Plan.TTL > 0 && slices.ContainsFunc(keep, g.passed) {
		keep = slices.DeleteFunc(slices.Clone(keep), g.passed)
	}
	if len(keep) == 0 {
		return
	}
	visible := g.visible(keep)
	a.touchTopics(g, visible)
	a.Adds = append(a.Adds, Add{g.ID, c.Origin, g.Copy(c.Origin), keep, rows.CountsInParts(g.Plan)})
	a.noteDeletes(g.Plan, keyspace.Copy{Generation: g.ID, Origin: c.Origin, Number: g.Copy(c.Origin)}, keep)
	a.change.Added = visible
}

// touchTopics is touch for stored slots that topics give, in all stages that read them.
func (a *applier) touchTopics(g *Generation, stored []crdt.Delta) {
	for _, stage := range g.withPreviews(g.Plan.TopicStages()) {
		a.touch(g, stage.Number, stage.Own(stored))
	}
}

// touch marks the rows of a stage that deltas change. For edges that may be fed inline, feedInline sees to that.
func (a *applier) touch(g *Generation, stage int, deltas []crdt.Delta) {
	a.change.touched = append(a.change.touched, touched{stage: stageID{g.ID, stage}, deltas: deltas})
	a.noteOldest(g, stage, deltas)
	for box := range a.outboxesOf(g, stage) {
		if tracksDirtyRows(box) && !g.FeedsInline(box.Feeds) {
			a.mark(g, stage, box, deltas)
		}
	}
}

// mark is touch for one outbox.
func (a *applier) mark(g *Generation, stage int, box *outbox.Step, deltas []crdt.Delta) {
	if box.Stage.Awaits() != nil {
		markVirtual(g, box, stage, deltas)
		return
	}
	if box.Stage.Window.Kind == keyspace.Session {
		box.Stretches = a.Stretches(g.Stage(stage))
	}
	if box.Stage.Trigger.Set() {
		box.SetCache = a.SetCache(g.Stage(stage))
	}
	err := box.Touch(deltas, a.lookup(g.Stage(stage)))
	if err == nil && box.Delivery.Once {
		err = box.NoteBirths(a.rowsBefore(g.Stage(stage)))
	}
	if err != nil {
		a.Fail(fmt.Errorf("find the rows that a command changes: %w", err))
	}
}

// expectMoves makes room for what so many moves of an origin's sources write. Growing the buffers step by step would be much of
// the cost of a small Advance.
func (a *applier) expectMoves(g *Generation, region crdt.RegionID, moves int) {
	const others = 8 // the sets that follow those of the sources
	a.Sets = slices.Grow(a.Sets, moves+others)
	row := &a.origin(g, region).moved
	row.bytes = slices.Grow(row.bytes, moves*markBytes+sourceRecordBytes)
}

// move sets a source's point, records the new mark, and clears the source's idle flag if the point moved. It returns the
// point before.
func (a *applier) move(g *Generation, s crdt.Source, to crdt.Point) (before crdt.Point) {
	st := SourceState{Source: s}
	var old *SourceState
	old, a.near = a.origin(g, s.Region).sources.find(&s, a.near)
	if old != nil {
		st = *old
	}
	if old == nil || st.Point.Mark() != to.Mark() {
		a.origin(g, st.Source.Region).moved.add(st.Source, to.Mark())
	}
	if before = st.Point; old == nil || before != to {
		st.Point, st.Idle = to, false
		st.Through = 0
		a.putSource(g, st)
	}
	return before
}

func (a *applier) addSources(c *AddSources) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	if !a.takes(g, c.Origin) {
		a.end(Malformed, "its origin is no region of the deployment")
		return
	}
	if g.Discarded(c.Origin) && len(g.Among(a.st.Members(a.cfg))) > 1 {
		a.end(Refused, "its state is to come from another region") // restarted from scratch, it would lack records that no log holds any more
		if c.Origin == a.cfg.Self {
			a.share(g, PeerSources) // the others may never have heard of the origin, and nobody else can tell them
		}
		return
	}
	var unseen []crdt.SourcePoint
	var mismatched []crdt.Source
	for _, sp := range c.Sources {
		st, ok := g.SourceState(sp.Source)
		switch {
		case sp.Source.Region != c.Origin:
			a.end(Malformed, "source %v is of another origin", sp.Source)
			return
		case !ok || st.First == nil:
			unseen = append(unseen, sp)
		case *st.First != sp.Point:
			mismatched = append(mismatched, sp.Source)
		}
	}
	if len(mismatched) > 0 {
		a.end(Mismatch, "begun at another point")
		a.res.Sources = mismatched
		return
	}
	if len(unseen) == 0 && g.Declared(c.Origin) {
		a.end(Duplicate, "")
		return
	}
	g = a.edit(g.ID)
	if !g.Declared(c.Origin) && c.Origin == a.cfg.Self {
		a.origin(g, c.Origin).beganEmpty = a.st.beginsEmpty(g, c.Origin)
	}
	a.origin(g, c.Origin).declared = true
	for _, sp := range unseen {
		first := sp.Point
		if _, ok := g.SourceState(sp.Source); !ok {
			a.move(g, sp.Source, first)
		}
		st, _ := g.SourceState(sp.Source)
		st.First = &first
		a.putSource(g, st)
	}
	a.tick(g)
	a.end(Applied, "")
	a.share(g, PeerSources)
}
