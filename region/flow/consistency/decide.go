package consistency

import (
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
)

func (v verdict) proposes() bool { return v != rest && v != await }

// goal limits a stepper's choice while its job is rescaled, and after a switch.
type goal struct {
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
		if next, ok := v.Latest(); ok && v.Passes(next, g.shown) {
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
	next, ok := v.Latest()
	if g.stops || g.pauses {
		next, ok = v.At(g.at)
	}
	switch {
	case !ok:
		return await, step
	case agreed && !g.stops && !v.Gains(next, step):
		return rest, step
	}
	return takeStep, next
}

// offered names the cut that some shards could show. It changes whenever a survey may find something new.
func offered(standings ...*cut.Standing) cut.ID {
	latest, _ := cut.Survey(standings).Latest()
	return latest.ID()
}

// isIdle reports whether no record waits, and all shards are as far as the first one. That one then hears of anything new.
func isIdle(v cut.Survey) bool {
	inStep := func(s *cut.Standing) bool { return s.Serves == v[0].Serves }
	return v.Oldest() == crdt.MaxTime && offered(v...) == offered(v[0]) && lists.All(v, inStep)
}
