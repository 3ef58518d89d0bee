package progress

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// Under load two generations are never at the same offsets. So one has caught up if it reaches, within catchUpWithin, what the serving
// one had read when the question came. That is less than the second for which a client with several endpoints waits at each.
const (
	catchUpWithin = 700 * time.Millisecond
	catchUpLooks  = 10
)

// reading is how far a generation has read, in all shards of this region.
type reading struct {
	self    string // this region
	sources []*watershedv1.JobSource
	unknown []string // regions whose sources some shard does not have yet
	// furthest has the offsets of the shard that has read most of each source. Its rows are visible, though a shard without rows may
	// lag by a second.
	furthest map[crdt.Source]int64
}

// Of says how far a generation is behind the one that serves its job.
func (t *Tracker) Of(ctx context.Context, l catalog.Lineage, g catalog.Generation) *watershedv1.Progress {
	out := &watershedv1.Progress{CaughtUp: true}
	if serving := l.Serving(); g.ID != serving.ID && !t.Router.State(0).Generation(g.ID).Dormant() {
		var answers bool
		out, answers = t.watch(ctx, serving, g)
		for _, c := range l.InheritanceOf(g.ID).Copiers {
			if !c.Done && !t.Router.State(0).Regions().Removed(c.By) && !slices.Contains(out.Behind, string(c.By)) {
				out.CaughtUp, out.Behind = false, append(out.Behind, string(c.By))
			}
		}
		if !answers && len(out.Behind) > 0 && !slices.Contains(out.Behind, t.Region) { // so no switch is made without the other regions
			out.Behind = append(out.Behind, t.Region)
		}
		if !out.CaughtUp {
			out.Copy = t.copyProgress(ctx, g)
		}
	}
	st := t.Router.State(0)
	if from, decided := st.Catalog().WholeFrom(g.ID); decided {
		if known := st.Generation(g.ID); known != nil {
			from = max(from, switching.ThroughStages(known.Plan, switching.UnreadUntil(st, known)))
		}
		out.WholeFromMs = new(max(from, g.ReadsFrom()))
	}
	return out
}

// watch looks at a generation until it has caught up, for at most catchUpWithin. answers says that it was found as wouldAnswer wants it.
func (t *Tracker) watch(ctx context.Context, serving, g catalog.Generation) (_ *watershedv1.Progress, answers bool) {
	began, lead, first := time.Now(), t.reading(ctx, serving), t.reading(ctx, g)
	goal, now, served := goalOf(first, lead), first, t.Router.States()
	for {
		_, behind := now.lacks(goal, lead)
		behind = withInherited(behind, g.ID, t.Router.States())
		answers = answers || t.wouldAnswer(g.ID, serving.ID, served, len(behind) > 0)
		if len(behind) == 0 && answers && stagesFollow(g.ID, serving.ID, t.Router.States(), served) {
			return &watershedv1.Progress{CaughtUp: true}, true
		}
		if g.Rate == 0 || time.Since(began) >= catchUpWithin || !clock.Sleep(ctx, catchUpWithin/catchUpLooks) {
			before, _ := first.lacks(goal, lead)
			left, _ := now.lacks(goalOf(now, t.reading(ctx, serving)), lead)
			return measured(before, left, now.since(first), time.Since(began), behind), answers
		}
		now = t.reading(ctx, g)
	}
}

// withInherited adds the regions of sealed or removed logs whose records a generation is about to get in this node's replicas.
func withInherited(regions []string, id crdt.GenerationID, states []*shard.State) []string {
	for _, st := range states {
		if st == nil || st.Generation(id) == nil {
			continue
		}
		for _, l := range switching.Lacks(st, st.Generation(id)) {
			if l.Gone() && l.Coming && st.Serves(st.Generation(l.Of)) && !slices.Contains(regions, string(l.Region)) {
				regions = append(regions, string(l.Region))
			}
		}
	}
	return regions
}

// wouldAnswer reports whether a job would go on answering after a switch, as far as this node's replicas tell. A consistent generation
// must have computed a cut. It shows nothing until it has passed the serving one's, which a missing region can prevent.
func (t *Tracker) wouldAnswer(id, serving crdt.GenerationID, earlier []*shard.State, lags bool) bool {
	c := t.Router.Replica(0).Config()
	for i, st := range t.Router.States() {
		if st == nil || earlier[i] == nil {
			continue
		}
		g, served := st.Generation(id), earlier[i].Generation(serving)
		if g == nil || g.Keyless || !g.Plan.Consistent {
			continue
		}
		if !g.HasRows() {
			return false
		}
		if (lags || len(st.Unreachable) > 0) && served != nil && !canPass(st.Standing(c, g), earlier[i].Standing(c, served).Step) {
			return false
		}
	}
	return true
}

// canPass reports whether a shard has passed another generation's cut, or can do so without the ends of any log.
func canPass(s *cut.Standing, other cut.Cut) bool {
	v := cut.Survey{s}
	next, ok := v.Latest()
	return v.Passes(s.Step, other) || (ok && v.Holder().Reached >= v.Least().Times.Latest() && v.Passes(next, other))
}

// stagesFollow reports whether a generation's last stage, in this node's replicas, has closed the windows that the serving one had closed
// in earlier states, as far as its first stage allows.
func stagesFollow(id, serving crdt.GenerationID, now, earlier []*shard.State) bool {
	for i, st := range now {
		if st == nil || earlier[i] == nil {
			continue
		}
		g, served := st.Generation(id), earlier[i].Generation(serving).Result()
		if g == nil || served == nil || g.Keyless {
			continue
		}
		if (g.Plan.Consistent && !g.Plan.Last().WaitsForWindow) || g.Stages() == 1 { // without windows, the watermarks of cuts mean nothing
			continue
		}
		if g.Queried() && !g.Result().ForQueries().Fed() {
			return false
		}
		if last := g.Result(); last.Watermark < min(served.Watermark, g.WatermarkOf(last.Number(), g.Watermark)) {
			return false
		}
	}
	return true
}

// measured returns the progress of a generation that has read some records in a time, while those left went from before to left.
func measured(before, left, read int64, took time.Duration, behind []string) *watershedv1.Progress {
	ms := max(took.Milliseconds(), 1)
	out := &watershedv1.Progress{RecordsLeft: left, Behind: behind, Rate: read * 1000 / ms}
	if left < before {
		out.TimeLeftMs = new(left * ms / (before - left))
	}
	return out
}

// reading asks the shards how far a generation has read.
func (t *Tracker) reading(ctx context.Context, g catalog.Generation) (r reading) {
	r.self = t.Region
	states := t.Router.States()
	stands := t.Elsewhere(ctx, g.ID)
	e, _ := states[0].Catalog().Job(g.Name)
	r.sources = t.Sources(e, states, stands)
	r.furthest = furthestOffsets(g.ID, states, stands)
	first := states[0].Generation(g.ID)
	for _, region := range first.Among(states[0].Members(t.Router.Replica(0).Config())) {
		there := func(p *watershedv1.SourcePoint) bool { return p.GetRegion() == string(region) }
		want := lists.Count(r.sources, func(src *watershedv1.JobSource) bool { return there(src.GetPoint()) })
		known := first != nil && first.Declared(region)
		for _, id := range t.Router.ShardsOf(g.ID).Trackers() {
			if st := states[id]; st == nil {
				known = known && lists.Count(stands[id].GetState().GetPoints(), there) == want
			} else {
				known = known && st.Generation(g.ID) != nil && st.Generation(g.ID).SourceCount(region) == want
			}
		}
		if !known {
			r.unknown = append(r.unknown, string(region))
		}
	}
	return r
}

// furthestOffsets returns the greatest offset of each source of a generation, in this node's replicas and in the other shards.
func furthestOffsets(id crdt.GenerationID, states []*shard.State, stands Stands) map[crdt.Source]int64 {
	furthest := map[crdt.Source]int64{}
	for at := range AllPoints(states, id) {
		furthest[at.Source] = max(furthest[at.Source], at.Point.Offset)
	}
	for _, x := range stands {
		for _, p := range x.GetState().GetPoints() {
			furthest[apivalue.SourceOf(p)] = max(furthest[apivalue.SourceOf(p)], p.GetOffset())
		}
	}
	return furthest
}

// shown returns, by log, the offset up to which some shard has read it for all inputs.
func (r reading) shown() map[crdt.Source]int64 {
	shown := map[crdt.Source]int64{}
	for source, offset := range r.furthest {
		if known, ok := shown[catalog.LogOf(source)]; !ok || offset < known {
			shown[catalog.LogOf(source)] = offset
		}
	}
	return shown
}

// goalOf returns the offsets that a generation has to reach, by log: those of the serving one, and the ends of logs that it does not read.
func goalOf(r, serving reading) map[crdt.Source]int64 {
	goal := map[crdt.Source]int64{}
	for _, src := range r.sources {
		goal[logOf(src)] = src.GetLogEnd()
	}
	for _, src := range serving.sources {
		goal[logOf(src)] = src.GetPoint().GetOffset()
	}
	return goal
}

func logOf(src *watershedv1.JobSource) crdt.Source {
	return catalog.LogOf(apivalue.SourceOf(src.GetPoint()))
}

// lacks returns how many records a generation is short of a goal, and of which regions. It waits for no region that the serving one waits for.
// All its shards must reach the goal, and its furthest one the serving one's furthest, or a switch would take back rows that were visible.
func (r reading) lacks(goal map[crdt.Source]int64, serving reading) (records int64, regions []string) {
	regions = lists.Filter(r.unknown, func(region string) bool { return !slices.Contains(serving.unknown, region) })
	shown := serving.shown()
	for _, src := range r.sources {
		to, known := goal[logOf(src)]
		furthest := max(src.GetRead(), r.furthest[apivalue.SourceOf(src.GetPoint())])
		short := max(offsets.Between(src.GetRead(), to), offsets.Between(furthest, shown[logOf(src)]))
		// Only the region that reads a log knows its end. A source without a goal has come since the goal was set.
		unsure := !known || to < 0 && src.GetPoint().GetRegion() == r.self
		if (short > 0 || unsure) && !src.GetSealed() {
			records, regions = records+short, append(regions, src.GetPoint().GetRegion())
		}
	}
	slices.Sort(regions)
	return records, slices.Compact(regions)
}

// since returns how many records a generation has read since an earlier reading.
func (r reading) since(earlier reading) int64 { return max(r.records()-earlier.records(), 0) }

func (r reading) records() (sum int64) {
	for _, src := range r.sources {
		for _, n := range src.GetPoint().GetCounts() {
			sum += int64(n)
		}
	}
	return sum
}

// AllPoints yields each source of a generation, once for each shard that has it.
func AllPoints(states []*shard.State, id crdt.GenerationID) iter.Seq[*shard.SourceState] {
	return func(yield func(*shard.SourceState) bool) {
		for _, st := range states {
			if st == nil || st.Generation(id) == nil {
				continue
			}
			g := st.Generation(id)
			for _, region := range g.Origins() {
				for at := range g.Sources(region) {
					if !yield(at) {
						return
					}
				}
			}
		}
	}
}
