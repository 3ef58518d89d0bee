package shard

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Rescale returns the latest rescale of a generation's job if the generation is its old or its new one, and else nil.
func (s *State) Rescale(g *Generation) *catalog.Rescale { return s.Lineage(g).RescaleOf(g.ID) }

// AwaitedOrigins lists the origins whose state a generation has yet to copy from the shard's parent. Until then workers leave it alone.
// The origins of other regions come from those.
func (s *State) AwaitedOrigins(g *Generation, self crdt.RegionID) []crdt.RegionID {
	r := s.Rescale(g)
	if !r.Underway() || g.ID != r.To || !r.Copies() || g.Dormant() {
		return nil
	}
	return slices.DeleteFunc(append([]crdt.RegionID{self}, r.Removed...), g.HasConverted)
}

// endsCopy reports whether an Install is the awaited copy of an origin, which it may be without a single record. The one that
// declares a restored region's own sources is another region's.
func (a *applier) endsCopy(g *Generation, origin crdt.RegionID) bool {
	return slices.Contains(a.st.AwaitedOrigins(g, a.cfg.Self), origin) && (origin != a.cfg.Self || g.Declared(origin))
}

// MovesTo reports whether a slot of a topic belongs to a shard of another range.
func (g *Generation) MovesTo(slot crdt.Slot, shards keyspace.ShardRange, id keyspace.ShardID) bool {
	stage, key := g.Plan.CutPrefix(slot.Key)
	if stage == nil {
		return true // the receiver refuses it, and says why
	}
	return rows.OnAllShards(stage, slot) || shards.Of(stage.Keys().ShardKey(key)) == id
}

// Obeys reports whether a rescale, which may be nil, stops its job in this region. One that is cut off goes on without waiting to be told.
func (s *State) Obeys(r *catalog.Rescale) bool {
	return r.Stopped() && s.reachesAll()
}

func (s *State) reachesAll() bool { return lists.All(s.Unreachable, s.regions.Removed) }

// Stopped reports whether a generation goes no further than the Stop of its rescale.
func (s *State) Stopped(g *Generation) bool { return s.Obeys(s.Rescale(g)) }

// NextStop returns the first Stop that the generation has not passed.
func (g *Generation) NextStop() catalog.Stop {
	points := g.Points()
	maps.DeleteFunc(points, func(source crdt.Source, _ crdt.Point) bool {
		at, _ := g.SourceState(source)
		return at.Unread() // a first point may lie where no record ends, and so where no reader can stop
	})
	times := catalog.StopTimes{Region: g.self[0], Watermark: g.Watermark, Partial: g.Partial, Expired: crdt.MinTime}
	if g.Plan.Consistent { // see StopCut
		times.Watermark = g.CutTimes().Latest()
		times.Partial = times.Watermark
	}
	if g.Plan.TTL > 0 {
		times.Expired = g.Horizon
	}
	if g.hidden != nil {
		times.Expired = max(times.Expired, g.hidden.upTo)
	}
	events := g.steps.cut.Events.OrLeast()
	times.Expired = max(times.Expired, events.Expired)
	stop := catalog.Stop{Offsets: catalog.OffsetsOf(points), Times: []catalog.StopTimes{times}}
	if g.Plan.Consistent {
		stop = stop.Max(catalog.Stop{Times: g.steps.cut.InStop()})
	}
	if !g.Plan.CutsEventTime() {
		return stop
	}
	return stop.Max(catalog.Stop{Times: []catalog.StopTimes{{Region: g.eventsInStop(), Watermark: events.Watermark, Partial: events.Partial, Expired: crdt.MinTime}}})
}

// eventsInStop returns the name under which a Stop has the watermarks of a job that CutsEventTime, beside the time of its cut. No region
// can have that name.
func (g *Generation) eventsInStop() crdt.RegionID { return "_" + g.self[0] }

// ShortOfStop returns by how many offsets a generation is short of the Stop of its rescale.
func (s *State) ShortOfStop(c *Config, g *Generation) int64 {
	if r := s.Rescale(g); r.Stopped() {
		return g.ShortOf(r.Stop.Offsets, s.Members(c))
	}
	return 0
}

// StopTimes returns the times that a generation takes once it has reached the offsets of its rescale's Stop. They are the least ones without a Stop.
func (s *State) StopTimes(g *Generation) catalog.StopTimes {
	var stop catalog.Stop
	if r := s.Rescale(g); r.Stopped() {
		stop = r.Stop
	}
	return stop.TimesOf(g.self[0])
}

// stopWatermarks is StopTimes for the watermarks alone.
func (s *State) stopWatermarks(g *Generation) catalog.StopTimes {
	if r := s.Rescale(g); r.Stopped() && g.Plan.CutsEventTime() {
		return r.Stop.TimesOf(g.eventsInStop())
	}
	return s.StopTimes(g)
}

// takeStopTimes raises the watermarks of a generation that is not ShortOfStop. Another shard has had them without more records.
func (a *applier) takeStopTimes(g *Generation) {
	times := a.st.stopWatermarks(g)
	g.Watermark, g.Partial = max(g.Watermark, times.Watermark), max(g.Partial, times.Partial)
}

// AwaitsRescale names what the shard has yet to do for a generation in the present phase of its rescale, sinks aside, or returns "".
func (s *State) AwaitsRescale(c *Config, g *Generation) string {
	switch r := s.Rescale(g); {
	case len(s.AwaitedOrigins(g, c.Self)) > 0:
		return "the copy of the state"
	case !r.Pending():
		return ""
	case !s.reachesAll():
		return "a region that it can't reach"
	case !lists.All(g.Among(s.Members(c)), g.Declared):
		return "the partitions of all regions"
	case r.Phase == catalog.Copying && g.hasFeeder(func(f *OutletView) bool { return f.Outbox.Fed == FeedCursor{} }):
		return "the job's later stages to be computed"
	case r.Phase == catalog.Copying && g.Plan.Consistent && !g.Keyless && !g.hasWholeCut():
		return "a cut that has the copied records of all regions"
	case r.Phase != catalog.Aligning:
		return ""
	case s.ShortOfStop(c, g) > 0:
		return "records that other shards already have"
	}
	return s.LeftToCompute(g)
}

// LeftToCompute names what a generation has yet to do with the records before its Stop, or returns "".
func (s *State) LeftToCompute(g *Generation) string {
	switch hidden, _ := g.Hidden(); {
	case !g.Plan.Consistent && hidden < s.StopTimes(g).Expired:
		return "events to expire"
	case g.Plan.Consistent && !g.Keyless && !s.showsStop(g):
		return "the last cut before the switch"
	case !g.Plan.Consistent && g.hasFeeder((*OutletView).owesFeed): // the last cut of a consistent job has all that
		return "the job's later stages to catch up"
	}
	return ""
}

// hasFeeder reports whether any feeder passes a test.
func (g *Generation) hasFeeder(test func(*OutletView) bool) bool {
	for outlet := range g.Feeders() {
		if test(g.For(outlet)) {
			return true
		}
	}
	return false
}

// owesFeed reports whether a feeder has rows to pass on, or the stage that it feeds has yet to get its watermark here.
func (g *OutletView) owesFeed() bool {
	o, fed := &g.Outbox, g.Edge(g.Outbox.Feeds).To
	if g.Plan.StageAt(fed).IsPreview() { // no sink reads a preview
		return false
	}
	hasRows := o.Open != nil || o.Pending > 0 || o.Fed == FeedCursor{} || o.Full < g.dueEnd()
	return hasRows || g.Stage(fed).Watermark < g.WatermarkOf(fed, g.Generation.Watermark)
}

// dueEnd returns the end of the last window that a feeder has to pass on. It is crdt.MinTime for a global stage.
func (g *OutletView) dueEnd() int64 {
	switch {
	case g.Spec.Window.Kind == keyspace.Global || g.Partial == crdt.MaxTime:
		return crdt.MinTime
	case g.Plan.FlowOf(g.Outbox.Feeds).Ahead:
		return max(outbox.LastEnd(g.Spec, g.Partial), g.FeedsUpTo())
	}
	return outbox.LastEnd(g.Spec, g.Partial)
}
