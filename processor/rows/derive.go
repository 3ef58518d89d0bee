package rows

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// Failure is an expression that has failed over a row's aggregates, in a job that defines its result as null.
type Failure struct {
	Err    error
	Hidden bool // it has hidden the row; else a value is null
}

// Error says what has failed, and what that does to the row.
func (f Failure) Error() string {
	if f.Hidden {
		return f.Err.Error() + ", so the row is left out"
	}
	return f.Err.Error() + ", so the value is null"
}

// Unwrap returns Err.
func (f Failure) Unwrap() error { return f.Err }

// derive completes the walk's record, which has its key and aggregates, and reports whether having hides it. A failure is none if
// having hides the row without reading the value, since that is how a job guards a division.
func (k *walk) derive() (hidden bool, failure error) {
	first := k.Keys + len(k.Aggregates)
	for _, c := range k.Clamps {
		c.Apply(k.record[k.Keys:])
	}
	plan.Fit(k.record[:first], k.Columns)

	var ofValue, ofHaving error
	if len(k.overflow) > 0 {
		ofValue = fmt.Errorf("%s is out of the range of a float", k.Columns[k.overflow[0]].Name)
	}
	for i, d := range k.Derived {
		v, err := d.Program.Eval(k.record)
		if err != nil {
			v = crdt.Null()
			if ofValue == nil {
				ofValue = err
			}
			if reads(k.Having, first+i) {
				ofHaving = err
			}
		}
		k.noteLack(first+i, d.Program, err)
		k.record[first+i] = v
	}
	if len(k.Derived) > 0 {
		plan.Fit(k.record, k.Columns)
	}

	if k.Having != nil {
		v, err := k.Having.Eval(k.record)
		hidden = err != nil || v.Kind() != crdt.KindBool || !v.Bool()
		if err != nil || !v.IsNull() {
			ofHaving = err
		}
		k.noteLack(havingSlot, k.Having, err)
	}
	switch {
	case ofValue == nil && ofHaving == nil:
	case k.Strict && !k.span.Lenient:
		k.noteFailures(cmp.Or(ofValue, ofHaving))
	case hidden && ofHaving != nil:
		return true, Failure{ofHaving, true}
	case !hidden && ofValue != nil:
		return false, Failure{ofValue, false}
	}
	return hidden, nil
}

// failedValue stands for a value that can't be computed. Any expression that reads it fails.
var failedValue = crdt.Unusable("no value")

// noteFailures adds to the row's lacks what depends on a failure. It evaluates the row again, so that a value which CASE or having
// guards does not count.
func (k *walk) noteFailures(why error) {
	record, first := slices.Clone(k.record), k.Keys+len(k.Aggregates)
	fails := func(p *expr.Program) bool {
		v, err := p.Eval(record)
		return err != nil || v.IsUnusable()
	}
	for _, slot := range k.overflow {
		record[slot] = failedValue
	}
	for i, d := range k.Derived {
		if fails(d.Program) {
			record[first+i] = failedValue
		}
	}
	for slot, v := range record {
		if v.IsUnusable() && (k.Show == nil || slices.Contains(k.Show, slot-k.Keys)) {
			k.lacks.add(slot, FailedExpression, why)
		}
	}
	if k.Having != nil && fails(k.Having) {
		k.lacks.add(havingSlot, FailedExpression, why)
	}
}

// havingSlot stands for the outcome of having among a row's lacks.
const havingSlot = -1

// noteLack adds the value of an expression to the row's lacks if it exceeds a limit, or is made of a value that does.
func (k *walk) noteLack(slot int, p *expr.Program, failure error) {
	if failure == nil && len(k.lacks.slots) == 0 {
		return
	}
	if limit, exceeds := LimitOf(failure); exceeds || reads(p, k.lacks.slots...) {
		k.lacks.add(slot, limit, failure)
	}
}

// withhold reports whether the derived row lacks a value, and tells the span. A row that having hides whatever those values are is
// not withheld.
func (k *walk) withhold(key []byte, end int64) bool {
	l := &k.lacks
	if len(l.slots) == 0 || (k.filtered && !slices.Contains(l.slots, havingSlot)) {
		return false
	}
	for _, slot := range l.slots {
		if slot != havingSlot {
			k.record[slot] = crdt.Null()
		}
	}
	k.span.Withhold(Withheld{Key: key, End: end, Limit: l.limit, Why: l.why})
	return true
}

// reads reports whether an expression, which may be nil, reads any of some slots.
func reads(p *expr.Program, slots ...int) bool {
	return p != nil && expr.Tree(p).Has(func(n *expr.Node) bool { return n.Op == expr.Field && slices.Contains(slots, n.Slot) })
}
