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

// longestGap is the time between two cuts from which the second one is afterGap.
const longestGap = time.Second

// maxLater bounds the questions that wait behind the one of the next cut.
const maxLater = 32

// question is one whose answer a cut is made of.
type question struct {
	cut.Ends
	commitWait
	// afterGap says that no cut was taken lately. A timestamp after the question may then be that of an old record from a fast clock, so
	// the cut leaves none out. The next question comes after it.
	afterGap  bool
	recheckAt time.Time
	recheck   clock.Backoff
}

func newQuestion(ends cut.Ends, rule commitRule, heard *silence) *question {
	ends.HasCommits = (ends.CommitTopics != nil || ends.MarkedTopics != nil) && !rule.shared
	q := &question{Ends: ends, recheck: clock.Backoff{First: firstRecheck, Last: lastRecheck}}
	q.commitWait = commitWait{commitRule: rule, heard: heard, noted: map[crdt.Source]bool{}, overtaken: map[crdt.RegionID]time.Time{}}
	q.recheckAt = heard.answered.Add(q.recheck.Next())
	return q
}

// takeLater returns the last of some questions that has a cut, or else the first that may get one, and the ones after it.
// It returns nil if none is of use.
func takeLater(later []*question, v cut.Survey, aim goal) (chosen *question, rest []*question) {
	logs := v.CommitLogs()
	for i, q := range later {
		if found, _ := aim.toward(q, v, logs).next(v); found == takeStep || (found == chase && chosen == nil) {
			chosen, rest = q, later[i+1:]
		}
	}
	return chosen, rest
}

// cutsAtEnds is plan.Plan.CutsAtEnds for a job in a deployment. first is the state of shard 0.
func cutsAtEnds(p *plan.Plan, first *shard.State) bool {
	// A stepper of the previous release would take a step's time for one that all partitions have passed.
	return first.Format >= format.Newest && p.CutsAtEnds(isPiped(p, first))
}

// isPiped reports whether a pipe writes one of a job's topics. It does so at a pace of its own in each partition, so only the timestamps
// tell the order of its records.
func isPiped(p *plan.Plan, first *shard.State) bool {
	return slices.ContainsFunc(first.Generations(), func(g *shard.Generation) bool {
		return !g.Plan.Needs().Shards && slices.ContainsFunc(p.Sources(), func(in plan.Input) bool {
			return slices.ContainsFunc(g.Plan.Outputs, func(o plan.Output) bool { return o.Topic == in.Topic })
		})
	})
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
// transaction, and the tally tells when they do. Only then does a cut wait for the times.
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

	asked := time.Now()
	ends := cut.Ends{Least: v.Least(), Offered: v.Offered(), CommitTopics: topicsByTime(g.Plan, v), Asked: asked.UnixMilli()}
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
	answered := time.Now()
	ends.Answered = answered.UnixMilli()
	if err == nil {
		s.heard.hear(ends.Offsets, g.Plan.CommitTopics(), asked, answered)
	}
	return ends, err
}

// isStranded reports whether a job has no cut to show and reaches no end, since it is paused. Only times can give its copied state a cut.
func (s *stepper) isStranded(st *shard.State, g *shard.Generation, v cut.Survey) bool {
	_, agreed := v.Agreed()
	return !agreed && st.Paused(g) && !s.finishes(st, g, v)
}

// finishes reports whether the workers of a paused job go on until its next cut; see IsWithinBulk.
func (s *stepper) finishes(st *shard.State, g *shard.Generation, v cut.Survey) bool {
	return st.Paused(g) && mayFinishBulk(st, s.Replica.Config(), g) && hasLeftItsRows(v)
}

// ask finds the ends for the next cut: those of an earlier question if one is of use.
func (s *stepper) ask(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey, aim goal) error {
	afterGap := s.question == nil && time.Since(s.stepped) > longestGap
	s.question = nil
	if s.isStranded(st, g, v) {
		s.question, s.later = &question{}, nil
		return nil
	}
	ends, err := s.askEnds(ctx, st, g, v)
	if err != nil {
		return err
	}
	s.lower(v, ends)
	s.question, s.later = takeLater(s.later, v, aim)
	if s.question != nil {
		s.keepForLater(ctx, g, v, ends)
		return nil
	}
	if st.TakesBulk(s.Replica.Config(), g) || s.finishes(st, g, v) {
		ends = v.InBulk(ends)
	}
	s.question = s.pose(ctx, g, v, ends)
	s.question.afterGap = afterGap
	return nil
}

// pose returns the question with some ends, and has the workers flush their records.
func (s *stepper) pose(ctx context.Context, g *shard.Generation, v cut.Survey, ends cut.Ends) *question {
	s.demand(ctx, g, v, ends)
	return newQuestion(ends, commitRuleOf(g.Plan, ends.CommitTopics != nil && isPiped(g.Plan, s.Shards.State(0))), &s.heard)
}

// pending returns the question of the next cut, if there is one, and the later ones.
func (s *stepper) pending() []*question {
	if s.question == nil {
		return s.later
	}
	return append([]*question{s.question}, s.later...)
}

// keepForLater makes some ends those of a later cut, while cuts wait for the rest of their commits. A record that comes meanwhile would
// otherwise wait twice.
func (s *stepper) keepForLater(ctx context.Context, g *shard.Generation, v cut.Survey, ends cut.Ends) {
	pending := s.pending()
	waits := slices.ContainsFunc(pending, func(q *question) bool { return q.waited })
	if waits && len(s.later) < maxLater && cut.Beyond(ends.Offsets, pending[len(pending)-1].Offsets) > 0 {
		s.later = append(s.later, s.pose(ctx, g, v, ends))
	}
}

// lower corrects the pending questions by a later answer.
func (s *stepper) lower(v cut.Survey, later cut.Ends) {
	if !v.Told(later) { // a log has stopped, was sealed, or can't be reached
		s.question, s.later = nil, nil
	}
	for _, q := range s.pending() {
		q.Ends = q.Lower(later.Offsets)
	}
}

// chase helps the shards to the ends that they lack, or finds out whether the rest of a commit has come. No point passes the markers after
// a log's last record, and a region finds those only when it is asked again.
func (s *stepper) chase(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) (asked bool, _ error) {
	if s.isStranded(st, g, v) { // the question is from before the pause or the copy
		s.question = nil
		return false, nil
	}
	q := s.question
	if time.Now().Before(q.askAt(s.pace(g))) {
		return false, nil
	}
	s.demand(ctx, g, v, q.Ends)
	later, err := s.askEnds(ctx, st, g, v)
	q.recheckAt = time.Now().Add(q.recheck.Next())
	if err != nil {
		return false, err
	}
	if s.lower(v, later); s.question != nil {
		s.keepForLater(ctx, g, v, later)
	}
	return true, nil
}

// demand has this region's workers flush the records before some ends at once.
func (s *stepper) demand(ctx context.Context, g *shard.Generation, v cut.Survey, ends cut.Ends) {
	lacking, bulkUpTo := v.Lacks(ends), ends.BulkUpTo(g.Plan.GoesByTimestamps())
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
