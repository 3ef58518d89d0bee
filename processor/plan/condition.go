package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
)

// Condition is a part of a table's filter. Versions store its outcome instead of its fields: state is replicated, and a field that only
// the filter reads must stay in its region.
type Condition struct {
	Program *expr.Program
	Item    int
	Negated bool // the filter has it under an odd number of negations
	// Joint says that it reads several columns besides the key, so its outcome may change although one of them is left out.
	Joint bool
}

// The outcomes of a Condition besides true, false and null. An assumed one stands for a field that a changed job has never read.
var (
	failedOutcome = crdt.Int(0)
	assumedFalse  = crdt.Int(1)
	assumedTrue   = crdt.Int(2)
)

// Outcome returns what a version stores for the result of a Condition. If that has failed, so does a filter that needs it.
func Outcome(v crdt.Value, err error) crdt.Value {
	if err != nil || (v.Kind() != crdt.KindBool && !v.IsNull()) {
		return failedOutcome
	}
	return v
}

// Assumption returns the outcome that keeps a row on its side of the filter, while the real one is unknown.
func (c Condition) Assumption(passes bool) crdt.Value {
	if passes == c.Negated {
		return assumedFalse
	}
	return assumedTrue
}

// Truth returns a stored outcome as Patching.Where takes it, and whether it is an Assumption.
func Truth(outcome crdt.Value) (truth crdt.Value, assumed bool) {
	if outcome == assumedFalse || outcome == assumedTrue {
		return crdt.Bool(outcome == assumedTrue), true
	}
	return outcome, false
}

// splitWhere divides a filter at its logical operators, but no further than into single columns: more outcomes would tell more of a value.
func (p *Patching) splitWhere(in *Input) {
	slots, key := map[*expr.Node]int{}, in.FieldsOfKey()
	var split func(n *expr.Node, negated bool)
	split = func(n *expr.Node, negated bool) {
		fields := lists.Map(n.Fields(), func(f *expr.Node) int { return f.Slot })
		joint := in.spansColumns(slices.DeleteFunc(fields, func(f int) bool { return slices.Contains(key, f) }))
		switch {
		case joint && n.Op == expr.Unary && n.Name == "!":
			split(n.Args[0], !negated)
		case joint && n.Op == expr.Binary && (n.Name == "&&" || n.Name == "||"):
			split(n.Args[0], negated)
			split(n.Args[1], negated)
		default:
			c := Condition{Program: expr.Condition(in.Where, n), Item: len(p.Reads), Negated: negated, Joint: joint}
			slots[n] = len(p.Conditions)
			p.Conditions, p.Reads, p.Mixed = append(p.Conditions, c), append(p.Reads, expr.Slots(c.Program)), append(p.Mixed, false)
		}
	}
	split(expr.Tree(in.Where), false)
	p.Where = expr.Given(in.Where, slots)
}
