package processor

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
)

// An input that reads an earlier stage has no records to decode. Its caller sets the fields of each row.

// fields returns the values of the input's fields, to be set before evaluateFields.
func (k *evaluator) fields() []crdt.Value { return k.row.Values }

// evaluateFields evaluates where, and puts key and arguments into l. They are valid until the next call. reason says why the row is left
// out, if not by where, and oversized that this is a limit.
func (k *evaluator) evaluateFields(l *evaluation) (passes bool, reason string, oversized bool) {
	k.lists = borrowed.Release(k.lists)
	k.oversized = false
	passes, reason = k.element(l)
	return passes, reason, k.oversized
}

// madeLists reports whether the last arguments may be lists in the evaluator's memory.
func (k *evaluator) madeLists() bool { return len(k.lists) > 0 }
