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

// EvaluateFields evaluates where, and puts key and arguments into l. They are valid until the next call. reason says why the row is left
// out, if not by where, and oversized that this is a limit.
func (k *Evaluator) EvaluateFields(l *Result) (passes bool, reason string, oversized bool) {
	k.lists = borrowed.Release(k.lists)
	k.oversized = false
	passes, reason = k.element(l)
	if reason != "" {
		failure, ok := errors.AsType[*expr.EvalError](k.cause)
		_, deep := errors.AsType[tooDeep](k.cause)
		k.oversized, k.cause = k.oversized || deep || (ok && failure.TooLarge()), nil
	}
	return passes, reason, k.oversized
}

// MadeLists reports whether the last arguments may be lists in the evaluator's memory.
func (k *Evaluator) MadeLists() bool { return len(k.lists) > 0 }
