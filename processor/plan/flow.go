package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Flow says when an edge passes rows and watermarks on. The zero Flow passes on the windows that have closed.
type Flow struct {
	// Ahead says that it also passes on the rows of open windows, and corrects them.
	Ahead bool
	// ForQueries says that no sink gets those rows, so they may wait.
	ForQueries bool
	// OnDemand says that it passes on open sessions, or overlapping windows beyond the first, once the job has been queried.
	OnDemand bool
	// Exact says that the watermark is not rounded down to the end of a window. The rows are single events, or have a Due.
	Exact bool
	// Tick is 0, or says that each multiple of so many ms that the watermark passes may close something behind the fed stage.
	Tick int64
	// Every is the least time between two rounds, in ms: of all for a global stage, and else of those that close no window.
	Every int64
}

// second is the Tick of edges that lead to windows other than the fed stage's.
const second = 1000

// FlowOf returns the Flow of an edge, given its number.
func (p *Plan) FlowOf(edge int) Flow { return p.flows[edge-1] }

// planFlows follows the deliveries.
func (p *Plan) planFlows() {
	edges := p.Edges()
	p.flows = make([]Flow, len(edges))
	// By stage: whether it or any that reads it is global, and whether any that reads it waits for the end of a window.
	reachesGlobal, feedsWindows := make([]bool, len(p.Stages)), make([]bool, len(p.Stages))
	for i, e := range slices.Backward(edges) {
		from, to := p.Stages[e.From], p.Stages[e.To]
		intoGlobal := reachesGlobal[e.To] || to.Window.Kind == keyspace.Global
		reachesGlobal[e.To] = intoGlobal
		reachesGlobal[e.From] = reachesGlobal[e.From] || intoGlobal
		feedsWindows[e.From] = feedsWindows[e.From] || feedsWindows[e.To] || to.WaitsForWindow
		p.flows[i] = p.flowBetween(from, to, intoGlobal)
		p.flows[i].Tick = p.tickOf(feedsWindows[e.To] && !to.WaitsForWindow)
	}
	p.planPreviews(reachesGlobal)
	for _, s := range p.helpers {
		if s.IsIndex() { // answers are as prompt as the subscriptions
			p.flows = append(p.flows, p.FlowOf(s.Edges[0].Number))
		}
	}
	p.tick = 0
	for _, s := range p.TopicStages() {
		p.tick = max(p.tick, p.tickOf(feedsWindows[s.Number] && !s.WaitsForWindow))
	}
}

func (p *Plan) flowBetween(from, to *Stage, intoGlobal bool) (f Flow) {
	if last := p.Last(); !last.EachChange { // a longer time would add up along the edges
		f.Every = min(last.Trigger.Every, DefaultEvery)
	}
	switch {
	case from.Window.Kind == keyspace.Global:
		if !from.EachChange {
			f.Every = from.Trigger.Every
		}
	case !from.WaitsForWindow:
		f.Ahead = true
		f.Exact = true
	case to.DatesRowsOf(from) && p.Last().WaitsForRowTime:
		f.Ahead, f.Exact, f.Every = true, true, DefaultEvery
	case p.SendsEarly():
		f.Ahead = true
	case intoGlobal: // it could not tell open windows from closed ones
	default:
		f.OnDemand = from.costlyAhead() && p.Last().WaitsForWindow
		f.ForQueries = from.Window.Kind != keyspace.Session // any round may close a session
		f.Ahead = f.ForQueries || f.OnDemand
		if f.ForQueries {
			f.Every = DefaultEvery
		}
	}
	return f
}

func (p *Plan) tickOf(feedsWindows bool) int64 {
	switch {
	case p.holdsRows:
		return 1
	case feedsWindows:
		return second
	}
	return 0
}

// NewestEnd is Stage.NewestEnd for an edge from a stage, given whether the job has been queried.
func (f Flow) NewestEnd(from *Stage, newest int64, queried bool) int64 {
	switch {
	case f.OnDemand && !queried && from.Window.Kind == keyspace.Session:
		return crdt.MinTime
	case f.OnDemand && queried && from.Window.Sliced() && newest != crdt.MinTime:
		return from.Window.EndOfLast(newest)
	}
	return from.NewestEnd(newest)
}

// Milestone returns the last time up to a watermark at which a window of the fed stage ends, or which is a multiple of the Tick.
func (f Flow) Milestone(fed *Stage, watermark int64) int64 {
	return max(fed.Window.LastEnd(watermark), lastTick(watermark, f.Tick))
}

// Milestone is that of a Flow for the watermark of the job's sources. Shards need to hear of it whenever that changes.
func (p *Plan) Milestone(watermark int64) int64 {
	return max(p.LastEnd(watermark), lastTick(watermark, p.tick))
}

func lastTick(t, tick int64) int64 {
	if tick == 0 {
		return crdt.MinTime
	}
	return keyspace.Window{Kind: keyspace.Tumbling, Size: tick}.LastEnd(t)
}

// SameMembers returns how many of the first members of a row's key begin the key that an edge gives it too.
func (p *Plan) SameMembers(e Edge) (same int) {
	from, in := p.StageAt(e.From), &p.StageAt(e.To).Inputs[e.Input]
	for ; same < min(len(in.Key), len(from.Inputs[0].Key)); same++ {
		f, bare := in.Key[same].Bare()
		if !bare || in.Fields[f].Item || in.Fields[f].Name != from.Key[same] {
			break
		}
	}
	return same
}

// Stays reports whether the stages at both ends of an edge have the same key, so that a shard's rows feed no other shard.
func (p *Plan) Stays(e Edge) bool {
	same, from, to := p.SameMembers(e), p.StageAt(e.From), p.StageAt(e.To)
	return same > 0 && same == len(from.Inputs[0].Key) && same == len(to.Inputs[e.Input].Key) && !to.GroupsRows() && from.placed == to.placed
}
