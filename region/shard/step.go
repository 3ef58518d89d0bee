package shard

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// KindStep is the kind of Step.
const KindStep Kind = 144

// Step takes the first stages of a consistent job to a cut. One command merges a bounded part of one inbox, or hides a stretch of expired events,
// so its proposer repeats it until the shard's Standing says Merged.
// It is Refused unless the shard has all records of the cut, and the cut has all that the shard has merged.
type Step struct {
	Generation crdt.GenerationID
	Cut        cut.Cut
	// Whole says that the cut, which all shards have merged, splits no transaction. A job with a tally shows it only then.
	Whole bool
	// Follows is zero, or the generation that has served before this one. The cut has all that that one may have shown.
	Follows crdt.GenerationID
}

func (c *Step) AppendBody(b []byte) []byte {
	b = append(wire.AppendBool(c.Cut.AppendTo(append(b, c.Generation[:]...)), c.Whole), c.Follows[:]...)
	return cut.AppendEventTimes(b, c.Cut.Events)
}

func (c *Step) ReadBody(r *catalog.Reader) {
	c.Generation, c.Cut, c.Whole, c.Follows = r.Take16(), cut.Read(r), r.Bool(), r.Take16()
	cut.ReadEventTimes(r, &c.Cut.Events)
}

// steps is how far a consistent generation has merged its inboxes. Its lists are immutable.
type steps struct {
	cut cut.Cut
	id  cut.ID // of cut; 0 before the first Step
	// merged says that the inboxes have nothing more of the cut. Until then, walk is where the next Step goes on.
	merged bool
	walk   inboxWalk
	// events is the event time of the last cut that was merged. Stages go by that, and the generation's watermarks only say what it offers.
	events *cut.EventTime
	held   bool // until a Step says that the cut is Whole
	// follows is zero, or the generation that has served before, until a Step Follows it.
	follows crdt.GenerationID
	// needs is what the slots have got without a Step, from a copy or in bulk. No cut that lacks it can be shown.
	needs cut.Cut
	// oldest has a time at or before all records of each inbox that may have any. Walks begin there, and so pass few deleted slots.
	oldest cut.Times
}

// inboxWalk is a place in the inboxes, which are merged in the order of their origins.
type inboxWalk struct {
	origin crdt.RegionID // the last one that it has entered, or ""
	next   *crdt.Slot    // nil if it has come to the end of that one's inbox
	left   int64         // with next: inboxPage.left of the pages before
}

// at returns the cut that the first stages stand at, or 0.
func (s *steps) at() cut.ID {
	if !s.merged || s.held || s.follows != (crdt.GenerationID{}) || !s.cut.Covers(s.needs) {
		return 0
	}
	return s.id
}

// due returns the next inbox that may have records of the cut.
func (s *steps) due() (oldest cut.Time, ok bool) {
	for _, x := range s.oldest {
		if s.walk.next != nil && x.Origin != s.walk.origin {
			continue
		}
		if (s.walk.next != nil || x.Origin > s.walk.origin) && x.At <= s.cut.Times.Of(x.Origin) {
			return x, true
		}
	}
	return oldest, false
}

func (a *applier) step(c *Step) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	next, id := g.steps, c.Cut.ID()
	if next.follows == c.Follows {
		next.follows = crdt.GenerationID{}
	}
	next.held = next.held && !(c.Whole && next.merged)
	switch {
	case !g.Plan.Consistent || g.Keyless:
		a.end(Malformed, "the generation takes no steps here")
		return
	case c.Cut.Events.OrLeast().Expired >= rows.SweepsTime:
		a.end(Malformed, "all events would expire")
		return
	case id == next.id && next.merged && next.held == g.steps.held && next.follows == g.steps.follows:
		a.end(Duplicate, "")
		return
	case id == next.id:
	case !c.Cut.Covers(next.cut) || !c.Cut.Covers(next.needs):
		a.end(Refused, "the shard has merged records beyond the cut")
		return
	case !(cut.Cut{Offsets: g.leastOffsets()}).Covers(cut.Cut{Offsets: c.Cut.Offsets}):
		a.end(Refused, "the shard lacks records of the cut")
		return
	default:
		next = steps{cut: c.Cut, id: id, held: g.Plan.Tally() != nil, follows: next.follows, oldest: next.oldest, events: next.events}
	}
	g = a.edit(g.ID)
	expired := c.Cut.Events.OrLeast().Expired
	switch oldest, ok := next.due(); {
	case next.merged:
	case g.hidesLess(expired):
		a.hideMore(g, expired)
	case ok:
		if err := a.mergeInbox(g, &next, oldest); err != nil {
			a.Fail(fmt.Errorf("merge the records of a cut: %w", err))
		}
	}
	if _, more := next.due(); !more && !g.hidesLess(expired) {
		next.merged, next.events = true, c.Cut.Events
	}
	a.setSteps(g, next)
	a.end(Applied, "")
}

// mergeInbox merges a page of one inbox, and moves the walk. Two origins in one command would not see each other's slots, which a command can't read.
func (a *applier) mergeInbox(g *Generation, s *steps, oldest cut.Time) error {
	view, err := a.View()
	if err != nil {
		return err
	}
	origin, from, left := oldest.Origin, crdt.Slot{Time: oldest.At}, int64(crdt.MaxTime)
	if s.walk.next != nil {
		from, left = *s.walk.next, s.walk.left
	}
	page, err := g.readInbox(view, origin, from, s.cut)
	if err != nil {
		return err
	}
	left = min(left, page.left)
	if len(page.entries) > 0 {
		remaining := left
		if page.next != nil {
			remaining = min(left, page.next.Time)
		}
		a.unpark(g, origin, page.entries, remaining)
		a.add(g, &Advance{crdt.Advance{Generation: g.ID, Origin: origin, Deltas: page.deltas}})
	}
	switch {
	case page.next != nil:
		s.walk = inboxWalk{origin, page.next, left}
	case left == crdt.MaxTime:
		s.walk, s.oldest = inboxWalk{origin: origin}, s.oldest.Without(origin)
	default:
		s.walk, s.oldest = inboxWalk{origin: origin}, s.oldest.With(origin, left)
	}
	return nil
}

// needCopy follows an Install. The copy has all records up to its points merged, also those that waited in the sender's inbox.
func (a *applier) needCopy(g *Generation, origin crdt.RegionID) {
	if !g.Plan.Consistent || g.Keyless {
		return
	}
	a.dropInbox(g, origin)
	next := g.steps
	copied := cut.Cut{
		Offsets: catalog.OffsetsOf(g.OriginPoints(origin)),
		Times:   cut.Times{{Origin: origin, At: g.newestOf(origin)}},
	}
	next.needs = next.needs.Max(a.st.withCommitTime(g, copied, origin, g.commitsOf(origin).Newest()))
	next.walk = inboxWalk{}
	a.setSteps(g, next)
	a.freeRetired(g)
}

// freeRetired lets a retired generation show any cut. The windows that it serves are final, and its shards may never reach the same offsets.
func (a *applier) freeRetired(g *Generation) {
	next := g.steps
	if a.st.Retired(g) && (!next.cut.Covers(next.needs) || next.follows != crdt.GenerationID{}) {
		next.needs, next.follows = cut.Cut{}, crdt.GenerationID{}
		a.setSteps(a.edit(g.ID), next)
	}
}

// needHorizon follows a higher horizon. One from another region may delete events that the cut has yet to expire.
func (a *applier) needHorizon(g *Generation) {
	if g.ExpiresInSteps() && g.Horizon > g.steps.cut.Events.OrLeast().Expired {
		next, events := g.steps, g.steps.needs.Events.OrLeast()
		events.Expired = g.Horizon
		next.needs.Events = &events
		a.setSteps(g, next)
	}
}

// forgetSteps follows the loss of an origin's points. Later cuts may have fewer of its records.
func (a *applier) forgetSteps(g *Generation, origin crdt.RegionID) {
	if g.Plan.Consistent && !g.Keyless {
		a.dropInbox(g, origin)
		s := g.steps
		a.setSteps(g, steps{cut: s.cut.Without(origin), needs: s.needs.Without(origin), follows: s.follows, oldest: s.oldest, events: s.events})
	}
}

// followServing hides a generation that has begun to serve, until it is as far as the one before it was. After a rescale it is.
func (a *applier) followServing(before *State) {
	for _, g := range a.st.Generations() {
		a.freeRetired(g)
		if !g.Plan.Consistent || g.Keyless || before.Lineage(g) == nil || !a.st.Serves(g) || before.Stopped(g) {
			continue
		}
		if old := before.Lineage(g).Serving().ID; old != g.ID {
			next := g.steps
			next.follows = old
			a.setSteps(a.edit(g.ID), next)
		}
	}
}

// setSteps gives an edited generation other steps, and stores them.
func (a *applier) setSteps(g *Generation, s steps) {
	g.steps = s
	b := s.oldest.AppendTo(s.needs.AppendTo(s.cut.AppendTo([]byte{catalog.RecordVersion})))
	b = wire.AppendBool(wire.AppendBool(wire.AppendBool(b, s.id != 0), s.merged), s.held)
	b = append(b, s.follows[:]...)
	b = wire.AppendBool(wire.AppendBytes(b, s.walk.origin), s.walk.next != nil)
	if next := s.walk.next; next != nil {
		b = appendVarint(appendUvarint(wire.AppendBytes(appendVarint(b, next.Time), next.Key), uint64(next.Class)), s.walk.left)
	}
	a.Set(stepsKey(g.ID), cut.AppendEventTimes(b, s.cut.Events, s.needs.Events, s.events))
}

func stepsKey(id crdt.GenerationID) []byte { return name(nameSteps, id[:]) }

func (l *loader) steps(name, value *catalog.Reader) {
	s := &l.of(name).steps
	value.RecordVersion()
	s.cut, s.needs, s.oldest = cut.Read(value), cut.Read(value), cut.ReadTimes(value)
	stepping := value.Bool()
	s.merged, s.held, s.follows = value.Bool(), value.Bool(), value.Take16()
	s.walk.origin = crdt.RegionID(value.Bytes(keyspace.MaxUserKey))
	if value.Bool() {
		s.walk.next = &crdt.Slot{Time: value.Varint(), Key: bytes.Clone(value.Bytes(keyspace.MaxUserKey)), Class: uint16(value.UvarintTo(1<<16 - 1))}
		s.walk.left = value.Varint()
	}
	cut.ReadEventTimes(value, &s.cut.Events, &s.needs.Events, &s.events)
	if stepping {
		s.id = s.cut.ID()
	}
}

// leastOffsets returns the records that all inputs have, in each partition. So two inputs of one topic get the same ones.
func (g *Generation) leastOffsets() (least catalog.Offsets) {
	for _, origin := range g.origins {
		for st := range origin.sources.all() {
			least = append(least, catalog.LogOffset{Log: catalog.LogOf(st.Source), Offset: st.Point.Offset})
		}
	}
	slices.SortFunc(least, func(a, b catalog.LogOffset) int {
		return cmp.Or(crdt.CompareSources(a.Log, b.Log), cmp.Compare(a.Offset, b.Offset))
	})
	return slices.CompactFunc(least, func(a, b catalog.LogOffset) bool { return a.Log == b.Log })
}
