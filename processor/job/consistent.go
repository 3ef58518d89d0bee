package job

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// consistentIdleAfter is the default idle_after in a consistent job, in ms. An idle source is not left out there: it only begins to
// vouch for the time.
const consistentIdleAfter = 1000

// consistency is the same in all stages of a job.
type consistency struct {
	consistent, saysConsistent bool
	keepsTransactions          bool // those of Debezium
	talliesCaptures            bool
	rulesOutConsistent         string // "", or the first thing that a consistent job can't have
}

// readConsistency precedes the stages.
func (p *parser) readConsistency(m map[string]strict.Pair) {
	if f := m["consistent"]; f.Given() {
		if f.Value.ShortTag() != "!!bool" {
			p.Fail(f.Value, "true or false", "consistent is %s", strict.KindOf(f.Value))
		}
		p.consistent, p.saysConsistent = isTrue(f.Value), true
	}
	if fold := m["fold"]; fold.Given() {
		p.notConsistent(fold.Key, "a fold", "it takes one event after the other anyway")
	}
	if ttl := m["ttl"]; ttl.Given() {
		p.notConsistent(ttl.Key, "a ttl", "events would expire between two cuts")
	}
}

// notConsistent notes something that rules the option out, and rejects it in a job that has the option.
func (p *parser) notConsistent(at *yaml.Node, what, why string) {
	p.rulesOutConsistent = cmp.Or(p.rulesOutConsistent, what)
	if !p.consistent {
		return
	}
	p.Fail(at, "a job without "+p.sourceMap.Either("consistent: true", "consistent = true")+", or one without that", "a consistent job can't have %s: %s", what, why)
}

// checkConsistentStage rejects a stage whose rows depend on a watermark or on the clock. It follows settleWindow.
func (p *parser) checkConsistentStage(n *yaml.Node, m map[string]strict.Pair) {
	j := p.job
	if len(p.Errs) > 0 {
		return
	}
	const byTime = "its rows depend on a watermark, and not on a cut"
	at := cmp.Or(m["join"].Key, m["over"].Key, m["window"].Key, n)
	switch join, clock := j.Join(), slices.IndexFunc(j.Inputs, func(in plan.Input) bool { return in.Clock }); {
	case clock >= 0:
		p.notConsistent(p.stage.sources[clock].node, "now()", "rows would change between two cuts")
	case join != nil && join.Over != nil && !join.Over.Sorted():
		p.notConsistent(at, "OVER by event time", byTime)
	case join != nil && join.Kind == plan.Lookup:
		p.notConsistent(at, "a temporal join", byTime)
	case j.Window.Kind == keyspace.Global:
	case join != nil:
		p.notConsistent(at, "an interval or window join", byTime)
	case j.selects != nil:
		p.notConsistent(at, "a stage that only passes events on", "each of its rows is one record, and so always true")
	default:
		p.notConsistent(at, "time windows", byTime)
	}
}

// settleConsistency gives all stages what a consistent job needs. It follows the whole file.
func (p *parser) settleConsistency(m strict.Pair) {
	if len(p.Errs) > 0 {
		return
	}
	if p.job.Properties.WaitsForRowTime {
		p.notConsistent(m.Key, "rows that wait for the watermark", "the first event of each key is known only then")
	}
	if !p.consistent {
		return
	}
	p.job.Plan.Consistent = true
	for _, s := range p.job.Stages() {
		for i := range s.Inputs {
			in := &s.Inputs[i]
			in.ByCommit = in.Tallies || (in.Table && in.Envelope == plan.Debezium && plan.TimedByLog(in))
			if in.FiltersRepeats && (!in.ByCommit || in.Bound > 0) {
				p.Fail(m.Key, "the table without a time of its own", "a job with transactions takes the changes of %s at the times of their commits", in.Topic)
			}
			if !in.Staged && !slices.Contains(s.saysIdleAfter, i) {
				in.IdleAfter = consistentIdleAfter
			}
		}
	}
}

func (j *draft) consistencyWarnings(p *plan.Plan) []string {
	if j.saysConsistent || len(p.Emit.Sinks) == 0 {
		return nil
	}
	why := p.Untrue()
	if why == "" {
		return nil
	}
	either := j.sourceMap().Either
	remedy := "To prevent that, as alerts need, set " + either("consistent: true", "consistent = true")
	if j.rulesOutConsistent != "" {
		remedy = "Only a job without " + j.rulesOutConsistent + " can prevent that, with " + either("consistent: true", "consistent = true")
	}
	return []string{"the sinks can briefly get rows that were never true, since " + why + ". " + remedy + "; to accept it, set " +
		either("consistent: false", "consistent = false")}
}
