package evaluator

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/processor/expr"
)

// An input that reads an earlier stage has no records to decode. Its caller sets the fields of each row.

// Fields returns the values of the input's fields, to be set before EvaluateFields.
func (k *Evaluator) Fields() []crdt.Value { return k.row.Values }

// Flaw says what is wrong with a row that is left out.
type Flaw uint8

// The flaws.
const (
	Unfit     Flaw = iota // it lacks what the stage requires, such as an id
	Oversized             // it exceeds a limit
	Failing               // an expression fails
)

// EvaluateFields evaluates where, and puts key and arguments into l. They are valid until the next call. reason says why the row is left
// out, if not by where.
func (k *Evaluator) EvaluateFields(l *Result) (passes bool, reason string, _ Flaw) {
	k.lists = borrowed.Release(k.lists)
	k.oversized = false
	if passes, reason = k.element(l); reason == "" {
		return passes, "", Unfit
	}
	failure, fails := errors.AsType[*expr.EvalError](k.cause)
	_, rejected := errors.AsType[*expr.ArgumentError](k.cause)
	_, deep := errors.AsType[tooDeep](k.cause)
	k.cause = nil
	switch {
	case k.oversized || deep || (fails && failure.TooLarge()):
		return passes, reason, Oversized
	case fails || rejected:
		return passes, reason, Failing
	}
	return passes, reason, Unfit
}

// MadeLists reports whether the last arguments may be lists in the evaluator's memory.
func (k *Evaluator) MadeLists() bool { return len(k.lists) > 0 }
