package consistency

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

const (
	// stepEvery is the least time between the beginnings of two steps, for each of a job's shards. A step costs each edge a round between
	// all shards, however few records it has. The time grows up to slowestPace, and to twice that while the node is short of CPU.
	stepEvery, slowestPace = 25 * time.Millisecond, 100 * time.Millisecond
	// fastestPace holds for a single shard, where a step and its question cost as much as the Advances and the sink's batch together.
	fastestPace = 50 * time.Millisecond
	// showFor is for how long all shards show a cut at least, so that sinks and watchers get to read it.
	showFor = 10 * time.Millisecond
	// The pauses between surveys that find nothing to do.
	firstPause, lastPause = 2 * time.Millisecond, 200 * time.Millisecond
	// idleSurveyEvery is how often the shards are asked although the first one has no news. Another may have got a copied state.
	idleSurveyEvery = 10 * time.Second
	// callWithin bounds a survey or a step, so that a shard whose leader hangs is asked again.
	callWithin = 10 * time.Second
)

// stepper steps one generation. All that it knows is in the shards, so the next leader goes on with a survey.
type stepper struct {
	Config
	generation crdt.GenerationID
	job        string

	began   time.Time // the last step
	stepped time.Time // when it was proposed
	shown   time.Time // when a survey first found it shown; zero before

	following goal        // after a switch, until all shards have reached it
	question  *question   // nil, unless the next cut is at the ends that it has found
	later     []*question // see keepForLater
	heard     silence

	steps  atomic.Int64 // proposals of steps that all shards have taken
	report atomic.Pointer[report]
}

// report is what the last survey has found.
type report struct {
	survey  cut.Survey // nil if it has failed
	verdict verdict
	lacking catalog.Offsets // the ends that the next cut waits for
	reached int64           // see cut.Survey.Toward
	asked   bool            // it has asked for the ends again
	err     error
}

func (s *stepper) run(ctx context.Context) {
	defer s.Metrics.follow(s)()
	backoff := clock.Backoff{First: firstPause, Last: lastPause}
	for ctx.Err() == nil {
		st := s.Replica.State()
		g := st.Generation(s.generation)
		if g == nil {
			return
		}
		r := s.try(ctx, st, g)
		s.report.Store(&r)
		switch {
		case r.err != nil:
			s.Logger.Debug("no step", "job", s.job, "error", r.err)
			s.awaitChange(ctx, backoff.Next(), func(_ *shard.State, now *shard.Generation) bool { return !now.Absence.Equal(g.Absence) })
		case r.verdict.proposes(), r.verdict == ask:
			backoff.Reset()
		case r.verdict == await:
			if r.survey[0].Shown || !s.awaitOwnShard(ctx) {
				backoff.Sleep(ctx)
			}
		case st.Stopped(g):
			backoff.Sleep(ctx)
		case r.verdict == rest && isIdle(r.survey):
			s.awaitNews(ctx, idleSurveyEvery, r.survey[0])
			backoff.Reset()
		case r.verdict == chase && s.question != nil && !s.question.reached.IsZero():
			if !r.asked { // else the answer may be all that the cut has waited for
				s.awaitNews(ctx, time.Until(s.question.askAt(s.pace(g))), r.survey[0])
			}
		default:
			s.awaitNews(ctx, backoff.Next(), r.survey[0])
		}
	}
}

// try surveys the shards, and proposes the step that is due.
func (s *stepper) try(ctx context.Context, st *shard.State, g *shard.Generation) (r report) {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	survey, err := Poll(ctx, s.Shards, s.generation, g.Shards)
	if err != nil {
		return report{err: err}
	}
	aim, err := s.goalOf(ctx, st, g, survey)
	if err != nil {
		return report{err: err}
	}
	aim.atEnds, aim.timestamps, aim.now = cutsAtEnds(g.Plan, s.Shards.State(0)), g.Plan.GoesByTimestamps(), time.Now().UnixMilli()
	aim.openUntil, aim.retired = g.Plan.OpenUntil(survey.Least().Events.OrLeast().Newest), st.Retired(g)
	logs := survey.CommitLogs()
	for _, q := range s.pending() {
		q.observe(survey, logs, time.Now())
	}
	aim = aim.toward(s.question, survey, logs)
	var step cut.Cut
	r.survey = survey
	r.verdict, step = decide(survey, aim)
	if survey.Shown() && s.shown.IsZero() {
		s.shown = time.Now()
	}
	if r.verdict == ask && s.awaitWindow(ctx, g, survey) {
		return r
	}
	if early := s.tooEarly(g, r.verdict); early > 0 {
		clock.Sleep(ctx, early) // the next survey finds a later cut
		if r.verdict == takeStep {
			return r
		}
	}
	if r.verdict == ask || (r.verdict == takeStep && s.question == nil) {
		s.began = time.Now()
	}
	switch {
	case r.verdict == rest:
		s.later = nil
	case r.verdict == ask:
		r.err = s.ask(ctx, st, g, survey, aim)
		return r
	case r.verdict == chase:
		r.lacking, r.reached = survey.Lacks(*aim.ends), survey.Toward(*aim.ends)
		r.asked, r.err = s.chase(ctx, st, g, survey)
		return r
	case r.verdict == takeStep && !aim.atEnds && !aim.stops && !aim.pauses:
		// No time waits for a partition that the shards don't know. One that is added after this question has no record for this cut.
		ends, err := s.askEnds(ctx, st, g, survey)
		r.lacking, r.err = survey.Unknown(ends), err
		if err != nil || len(r.lacking) > 0 {
			r.verdict = await
		}
	}
	s.question = nil
	if r.verdict == takeStep {
		s.stepped, s.shown = time.Now(), time.Time{}
	}
	if r.verdict.proposes() {
		r.err = s.propose(ctx, g, survey, &shard.Step{Generation: s.generation, Cut: step, Whole: r.verdict == release, Follows: aim.follows})
	}
	return r
}

// pace returns the least time between the beginnings of two steps.
func (s *stepper) pace(g *shard.Generation) time.Duration {
	pace := min(max(stepEvery*time.Duration(g.Shards.Count), fastestPace), slowestPace)
	return min(time.Duration(float64(pace)*s.Pacer.Stretch()), 2*slowestPace)
}

// tooEarly returns how long a verdict has to wait. The question about its ends is the beginning of a step, and hides no cut yet.
func (s *stepper) tooEarly(g *shard.Generation, v verdict) time.Duration {
	begins, hides := time.Until(s.began.Add(s.pace(g))), time.Until(s.shown.Add(showFor))
	switch {
	case v == ask:
		return begins
	case v != takeStep:
		return 0
	case s.question != nil:
		return hides
	}
	return max(begins, hides)
}

func (s *stepper) goalOf(ctx context.Context, st *shard.State, g *shard.Generation, v cut.Survey) (x goal, err error) {
	before, follows := v.Follows()
	if !follows {
		s.following = goal{}
		x.at, x.stops = st.StopCut(g)
		x.pauses = st.Stopped(g) && !x.stops
		return x, nil
	}
	if s.following.follows != before { // it is asked once, since it goes on taking steps
		x.shown, err = s.shownBy(ctx, st.Generation(before))
		if err != nil {
			return x, err
		}
		x.follows = before
		s.following = x
	}
	return s.following, nil
}

// shownBy returns a cut that covers all that a replaced generation has shown. It fails until all its shards have heard of the switch.
func (s *stepper) shownBy(ctx context.Context, old *shard.Generation) (shown cut.Cut, _ error) {
	if old == nil || !old.Plan.Consistent || old.Dormant() {
		return shown, nil
	}
	survey, err := Poll(ctx, s.Shards, old.ID, old.Shards)
	if err != nil {
		return shown, err
	}
	for _, x := range survey {
		if x.Serves {
			return shown, errors.New("a shard of the generation before has not heard of the switch yet")
		}
		shown = shown.Max(x.Step)
	}
	return shown, nil
}

// propose gives a step to the shards that have yet to merge it, or to hear that they may show it.
func (s *stepper) propose(ctx context.Context, g *shard.Generation, v cut.Survey, step *shard.Step) error {
	id, errs := step.Cut.ID(), make([]error, len(v))
	var proposing sync.WaitGroup
	for i, to := range g.Shards.IDs() {
		if v[i].Merged && v[i].Step.ID() == id && !(v[i].Held && step.Whole) && step.Follows == (crdt.GenerationID{}) {
			continue
		}
		proposing.Go(func() {
			res, err := s.Shards.Propose(ctx, to, step)
			if err == nil && !res.Code.Accepted() {
				err = fmt.Errorf("%s: %s", res.Code, res.Reason)
			}
			if err != nil {
				errs[i] = fmt.Errorf("shard %d did not take a step: %w", to, err)
			}
		})
	}
	proposing.Wait()
	err := errors.Join(errs...)
	if err == nil && step.Whole == (g.Plan.Tally() != nil) {
		s.steps.Add(1)
	}
	return err
}

// awaitOwnShard spares the surveys that would only find this shard in the middle of a step. It reports whether the step has ended there.
func (s *stepper) awaitOwnShard(ctx context.Context) bool {
	return s.awaitChange(ctx, lastPause, func(_ *shard.State, g *shard.Generation) bool { return g.ShownCut() != 0 })
}

// awaitNews waits until the shard has more to offer than in a survey, or for some time.
func (s *stepper) awaitNews(ctx context.Context, most time.Duration, surveyed *cut.Standing) {
	s.awaitChange(ctx, most, func(st *shard.State, g *shard.Generation) bool {
		own := st.Standing(s.Replica.Config(), g)
		return st.Stopped(g) || own.Shown != surveyed.Shown || own.Serves != surveyed.Serves || offered(own) != offered(surveyed)
	})
}

// awaitChange waits until the generation is as wanted or gone, or for some time, and reports whether it is as wanted. Other jobs' commands
// cost it next to nothing.
func (s *stepper) awaitChange(ctx context.Context, most time.Duration, wanted func(*shard.State, *shard.Generation) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	var seen *shard.Generation
	for {
		changed := s.Replica.Changed()
		st := s.Replica.State()
		g := st.Generation(s.generation)
		if g == nil || ((g != seen || st.Stopped(g)) && wanted(st, g)) {
			return g != nil
		}
		if g == seen && !clock.Sleep(ctx, firstPause) { // the command was another job's
			return false
		}
		seen = g
		if clock.Await(ctx, changed) != nil {
			return false
		}
	}
}
