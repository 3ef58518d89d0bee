package job

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// consistentIdleAfter is the default idle_after in a consistent job that has no use for a watermark, in ms. An idle source is not left out
// there: it only begins to vouch for the time.
const consistentIdleAfter = 1000

// consistency is the same in all stages of a job.
type consistency struct {
	consistent, saysConsistent bool
	keepsTransactions          bool // those of Debezium
	talliesCaptures            bool
}

// readConsistency precedes the stages.
func (p *parser) readConsistency(m map[string]strict.Pair) {
	p.consistent = p.consistent || m[transactionsMember].Given()
	if f := m["consistent"]; f.Given() {
		if f.Value.ShortTag() != "!!bool" {
			p.Fail(f.Value, "true or false", "consistent is %s", strict.KindOf(f.Value))
		}
		p.consistent, p.saysConsistent = isTrue(f.Value), true
	}
	if fold := m["fold"]; fold.Given() && p.consistent {
		p.notConsistent(fold.Key, "a fold", "it takes one event after the other anyway")
	}
}

// notConsistent rejects something in a consistent job.
func (p *parser) notConsistent(at *yaml.Node, what, why string) {
	expected := "a job without " + p.sourceMap.Either("consistent: true", "consistent = true") + ", or one without that"
	if !p.saysConsistent {
		expected = p.sourceMap.Either("consistent: false", "consistent = false") + ", which accepts rows that were never true"
	}
	p.Fail(at, expected, "a consistent job can't have %s: %s", what, why)
}

// settleConsistency gives all stages what a consistent job needs. It follows the whole file.
func (p *parser) settleConsistency(root *yaml.Node, m map[string]strict.Pair) {
	if len(p.Errs) > 0 || !p.consistent {
		return
	}
	j, at := p.job, cmp.Or(m["consistent"].Key, m[transactionsMember].Key, root)
	timed := j.Plan.FollowsEventTime()
	switch rows := j.Properties; {
	case rows.Stateless && j.Window.Kind != keyspace.Global:
		p.notConsistent(at, "a stage that only passes events on", "each of its rows is one record, and so always true")
	case !j.Plan.CanCut():
		p.notConsistent(at, "rows that wait for the watermark without a time window", "that makes them final, and not a cut")
	case timed && p.keepsTransactions:
		p.Fail(m[transactionsMember].Key, "no "+transactionsMember, "a job with time windows, a temporal join or a ttl can't count the changes of transactions")
	}
	j.Plan.Consistent, j.Plan.AlignsEventTimes = true, p.saysConsistent
	for _, s := range j.Stages() {
		for i := range s.Inputs {
			in := &s.Inputs[i]
			if !s.LooksUp(i) { // the times of those versions decide results
				in.ByCommit = in.Tallies || (in.Table && in.Envelope == plan.Debezium && plan.TimedByLog(in))
			}
			if in.FiltersRepeats && (!in.ByCommit || in.Bound > 0) {
				p.Fail(at, "the table without a time of its own", "a job with transactions takes the changes of %s at the times of their commits", in.Topic)
			}
			chosenForCuts := p.saysConsistent && slices.Contains(s.saysIdleAfter, i) // otherwise it was meant for a watermark
			if !timed && !in.Staged && !chosenForCuts {
				in.IdleAfter = consistentIdleAfter
			}
		}
	}
}

// defaultsToConsistent reports whether a job is consistent unless its file says otherwise. That is decided when a generation begins in a
// deployment, since its state depends on it. A run over files shows only its final rows.
func (t terms) defaultsToConsistent(p *plan.Plan) bool {
	if t.begins() {
		return t.deployed && p.Untrue() != ""
	}
	return t.stored.Cuts
}

// impliedConsistency returns what a file that has been read once must be read with. job is its plan.
func (p *parser) impliedConsistency(job *plan.Plan) consistency {
	c := *p.consistency
	canTally := p.captures != nil && !job.FollowsEventTime() && !slices.ContainsFunc(job.Sources(), func(in plan.Input) bool {
		return in.Capture != nil && (!plan.TimedByLog(&in) || in.Bound > 0)
	})
	if !c.saysConsistent {
		c.consistent = c.consistent || p.job.terms.defaultsToConsistent(job) || (canTally && job.OnlyCaptures() && job.Needs().Queries && job.CanCut())
	}
	c.talliesCaptures = c.consistent && canTally
	return c
}

// consistencyWarnings tells the owner of a job from an earlier release what a new one would have by default.
func (j *draft) consistencyWarnings(p *plan.Plan) []string {
	if !j.terms.migrates() || j.saysConsistent || p.Consistent || len(p.Emit.Sinks) == 0 || p.Untrue() == "" {
		return nil
	}
	either := j.sourceMap().Either
	return []string{"the job began before jobs were consistent by default, and can briefly show rows that were never true, since " + p.Untrue() +
		". To prevent that, set " + either("consistent: true", "consistent = true") + " and apply it with --replace; to accept it, set " +
		either("consistent: false", "consistent = false")}
}
