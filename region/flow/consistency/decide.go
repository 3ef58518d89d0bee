package consistency

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// verdict is what a stepper does after a survey.
type verdict uint8

const (
	rest     verdict = iota // all shards show one cut, and none is better
	await                   // stages are being fed, or some shard lacks what the next cut needs
	repeat                  // the step: some shard has yet to merge all of it
	release                 // the step, which splits no transaction
	takeStep                // to another cut
	ask                     // where the logs end
	chase                   // the ends, which some shard has yet to reach
)

func (v verdict) proposes() bool { return v == repeat || v == release || v == takeStep }

// goal is what a stepper knows beside a survey.
type goal struct {
	atEnds     bool        // see cutsAtEnds
	timestamps bool        // see plan.Plan.GoesByTimestamps
	ends       *cut.Ends   // nil, or those for the next cut
	commits    commitState // of those
	afterGap   bool        // see question
	now        int64       // the clock after the survey
	openUntil  int64       // see plan.Plan.OpenUntil, for the last step
	retired    bool        // it reads no more, and serves only windows that are final

	pauses bool // the Stop is being found: no new cut may pass it
	stops  bool // at is the last cut
	at     cut.Cut
	// follows is zero, or the generation that has served before. shown covers all cuts that it has shown until then.
	follows crdt.GenerationID
	shown   cut.Cut
}

// decide is the stepper's rule. A new step begins only when all shards show the last one, so that stages stand still while they are read.
// It supersedes a step only where shards disagree, as after a change of leader or a copied state, or if the step splits a transaction.
func decide(v cut.Survey, g goal) (verdict, cut.Cut) {
	step, agreed := v.Agreed()
	open, held := v.Held()
	switch {
	case g.follows != crdt.GenerationID{}:
		if at, ok := v.At(cut.Cut{}); g.atEnds && agreed && ok && v.Passes(at, g.shown) { // the ends may be far
			return takeStep, at
		}
		found, next := g.next(v)
		switch {
		case found != takeStep:
			return found, step
		case v.Passes(next, g.shown):
			return takeStep, next
		}
		return await, step
	case agreed && !v.Merged():
		return repeat, step
	case held && open == plan.Balance{}:
		return release, step
	case agreed && !held && !v.Shown():
		return await, step
	case g.stops && agreed && step.Covers(g.at), g.pauses && agreed:
		return rest, step
	}
	switch at, ok := v.At(g.at); {
	case (g.stops || g.pauses) && !ok:
		return await, step
	case g.stops || g.pauses:
		return takeStep, at
	case g.atEnds && !agreed && ok && (v[0].Serves || v[0].Stepping): // the ends may be far, and queries are answered meanwhile
		return takeStep, at
	case g.atEnds && agreed && g.ends == nil && !v.HasNews(step):
		return rest, step
	}
	switch found, next := g.next(v); {
	case found != takeStep:
		return found, step
	case agreed && !v.Gains(next, step):
		return rest, step
	default:
		return takeStep, next
	}
}

// toward returns the goal with a question, which may be nil.
func (g goal) toward(q *question, v cut.Survey, logs cut.CommitLogs) goal {
	if q != nil {
		g.ends, g.commits, g.afterGap = &q.Ends, q.commits(v, logs), q.afterGap
	}
	return g
}

// next returns takeStep and the greatest cut that may be shown, or what has to happen first.
func (g goal) next(v cut.Survey) (verdict, cut.Cut) {
	next, ok := v.Latest()
	switch {
	case g.retired:
		next, ok = v.AtEnds(cut.Ends{}, false, g.now)
	case !g.atEnds:
	case g.ends == nil:
		return ask, next
	case !v.Told(*g.ends): // a region's records may still come from a mirror, and then their times say how far they are
		ok = ok && v.Holder().Reached >= v.Least().Times.Latest()
	case len(v.Lacks(*g.ends)) > 0:
		if closed, ok := v.OfClosedWindows(g.openUntil); ok && g.inLongBacklog(v) {
			return takeStep, closed
		}
		return chase, next
	case g.commits == arriving:
		return chase, next
	case g.commits == outdated:
		return ask, next
	default:
		ends := *g.ends
		if g.commits == untimed {
			ends.CommitTopics = nil
		}
		next, ok = v.AtEnds(ends, g.timestamps, g.now)
		if g.afterGap && next.Times.Latest() < cmp.Or(ends.UpTo, v.Newest()) {
			return ask, next
		}
	}
	if !ok {
		return await, next
	}
	return takeStep, next
}

// inLongBacklog reports whether the records before the ends have piled up in the inboxes for a while, and many more are to come.
func (g goal) inLongBacklog(v cut.Survey) bool {
	e := *g.ends
	return !e.Bulk && g.now-e.Answered >= plan.DefaultEvery && len(v.Unknown(e)) == 0 && cut.Beyond(v.Lacks(e), v[0].Offsets) >= cut.Backlog
}

// offered names the cut that some shards could show. It changes whenever a survey may find something new.
func offered(standings ...*cut.Standing) cut.ID {
	latest, _ := cut.Survey(standings).Latest()
	latest.Events = cut.Survey(standings).Offered()
	return latest.ID()
}

// isIdle reports whether no record waits, and all shards are as far as the first one. That one then hears of anything new.
func isIdle(v cut.Survey) bool {
	inStep := func(s *cut.Standing) bool { return s.Serves == v[0].Serves }
	return v.Oldest() == crdt.MaxTime && offered(v...) == offered(v[0]) && lists.All(v, inStep)
}
