package consistency

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// The pauses between the questions about ends that the shards don't reach.
const firstRecheck, lastRecheck = 30 * time.Millisecond, time.Second

// maxLater bounds the questions that wait behind the one of the next cut.
const maxLater = 32

// question is one whose answer a cut is made of.
type question struct {
	cut.Ends
	recheckAt time.Time
	recheck   clock.Backoff
}

func newQuestion(ends cut.Ends) *question {
	q := &question{Ends: ends, recheck: clock.Backoff{First: firstRecheck, Last: lastRecheck}}
	q.recheckAt = time.Now().Add(q.recheck.Next())
	return q
}

func (q *question) noteReached(v cut.Survey) { q.Ends = v.Reach(q.Ends, time.Now().UnixMilli()) }

// takeLater returns the last of some questions that has a cut, or else the first, and the ones after it.
func takeLater(later []*question, v cut.Survey, aim goal) (*question, []*question) {
	chosen := 0
	for i, q := range later {
		aim.ends = &q.Ends
		if found, _ := aim.next(v); found == takeStep {
			chosen = i
		}
	}
	return later[chosen], later[chosen+1:]
}

// cutsAtEnds is plan.Plan.CutsAtEnds for a job in a deployment. A pipe writes its partitions at different paces, so only the
// timestamps tell the order of its records. first is the state of shard 0.
func cutsAtEnds(p *plan.Plan, first *shard.State) bool {
	if first.Format < format.Newest { // a stepper of the previous release would take a step's time for one that all partitions have passed
		return false
	}
	return p.CutsAtEnds(slices.ContainsFunc(first.Generations(), func(g *shard.Generation) bool {
		return !g.Plan.Needs().Shards && slices.ContainsFunc(p.Sources(), func(in plan.Input) bool {
			return slices.ContainsFunc(g.Plan.Outputs, func(o plan.Output) bool { return o.Topic == in.Topic })
		})
	}))
}

// topicsToAsk returns all the job's topics for each region that a cut waits for. The shards don't know a topic that its first record has
// only just created.
func topicsToAsk(v cut.Survey, sources []plan.Input) map[crdt.RegionID][]string {
	names := lists.Map(sources, func(in plan.Input) string { return in.Topic })
	topics := v.Topics()
	for region, known := range topics {
		topics[region] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(known, names))))
	}
	return topics
}

// topicsByTime returns the CommitTopics of the next cut. A capture writes all its topics at once, so their ends seldom split a
// transaction, and the tally tells when they do. Only then does a cut wait for the times, which take a second in a quiet topic.
func topicsByTime(p *plan.Plan, v cut.Survey) []string {
	if _, split := v.Held(); p.TalliesCommits() && !split {
		return nil
	}
	return p.CommitTopics()
}

// askEnds asks the regions that a cut waits for where their logs end. It leaves out those that are known to be unreachable.
func (s *stepper) askEnds(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) (cut.Ends, error) {
	topics := topicsToAsk(v, g.Plan.Sources())
	maps.DeleteFunc(topics, func(region crdt.RegionID, _ []string) bool { return slices.Contains(st.Unreachable, region) })

	// A region that has died does not answer, and must hold the cut no longer than it takes to excuse it.
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		defer cancel()
		s.awaitChange(ctx, callWithin, func(st *shard.State, g *shard.Generation) bool {
			return slices.ContainsFunc(lists.SortedKeys(topics), func(region crdt.RegionID) bool {
				return g.Excuses(region) || slices.Contains(st.Unreachable, region)
			})
		})
	})

	ends := cut.Ends{Least: v.Least(), Offered: v.Offered(), CommitTopics: topicsByTime(g.Plan, v), Asked: time.Now().UnixMilli()}
	if ends.CommitTopics == nil { // only a tally lets a cut do without their times
		ends.MarkedTopics = g.Plan.CommitTopics()
	}
	var mu sync.Mutex
	var asking errgroup.Group
	for region, names := range topics {
		asking.Go(func() error {
			told, err := s.Ends(ctx, region, names)
			if err != nil {
				return fmt.Errorf("region %s does not say where its partitions end: %w", region, err)
			}
			var offsets catalog.Offsets
			for log, offset := range told {
				offsets = append(offsets, catalog.LogOffset{Log: log, Offset: offset})
			}
			mu.Lock()
			defer mu.Unlock()
			ends.Offsets = ends.Offsets.Max(offsets)
			return nil
		})
	}
	err := asking.Wait()
	ends.Answered = time.Now().UnixMilli()
	return ends, err
}

// isStranded reports whether a job has no cut to show and reaches no end, since it is paused. Only times can give its copied state a cut.
func isStranded(st *shard.State, g *shard.Generation, v cut.Survey) bool {
	_, agreed := v.Agreed()
	return !agreed && st.Paused(g)
}

// ask finds the ends for the next cut.
func (s *stepper) ask(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) error {
	s.question = nil
	if isStranded(st, g, v) {
		s.question = &question{}
		return nil
	}
	ends, err := s.askEnds(ctx, st, g, v)
	if err != nil {
		return err
	}
	if st.TakesBulk(s.Replica.Config(), g) {
		ends = v.InBulk(ends)
	}
	s.question = newQuestion(ends)
	s.demand(ctx, g, v)
	return nil
}

// askAhead asks for a later cut while the next one waits for the rest of a commit. That takes a second beside a quiet table, and a change
// that comes meanwhile would otherwise wait twice.
func (s *stepper) askAhead(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) error {
	last := s.question
	for _, last = range s.later {
		last.noteReached(v)
	}
	if last.UpTo == 0 || last.UpTo >= v.Newest() || len(s.later) >= maxLater || time.Since(time.UnixMilli(last.Asked)) < slowestPace {
		return nil
	}
	ends, err := s.askEnds(ctx, st, g, v)
	if err == nil {
		q := newQuestion(ends)
		q.noteReached(v)
		s.later = append(s.later, q)
	}
	return err
}

// chase helps the shards to the ends that they lack. No point passes the markers after a log's last record, and a region finds those
// only when it is asked again.
func (s *stepper) chase(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) error {
	if isStranded(st, g, v) { // the question is from before the pause or the copy
		s.question = nil
		return nil
	}
	q := s.question
	q.noteReached(v)
	if time.Now().Before(q.recheckAt) {
		return s.askAhead(ctx, st, g, v)
	}
	s.demand(ctx, g, v)
	later, err := s.askEnds(ctx, st, g, v)
	q.recheckAt = time.Now().Add(q.recheck.Next())
	if err != nil {
		return err
	}
	q.Ends = q.Lower(later.Offsets)
	if !v.Told(later) { // a log has stopped, was sealed, or can't be reached
		s.question, s.later = nil, nil
	}
	return nil
}

// demand has this region's workers flush the records before the ends at once.
func (s *stepper) demand(ctx context.Context, g *shard.Generation, v cut.Survey) {
	lacking, bulkUpTo := v.Lacks(s.question.Ends), s.question.BulkUpTo(g.Plan.GoesByTimestamps())
	for i, id := range g.Shards.IDs() {
		below := flush.Offsets{}
		for st := range g.Sources(s.Replica.Config().Self) {
			has, _ := v[i].Offsets.Of(st.Source)
			if end, ok := lacking.Of(st.Source); ok && has < end {
				below[st.Source] = end
			}
		}
		if len(below) > 0 {
			s.Demand(ctx, flush.Demand{Generation: s.generation, Shard: int(id), Below: below, BulkUpTo: bulkUpTo})
		}
	}
}
