package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// Failure is an expression that has failed over a row's aggregates.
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

// derive completes the walk's record, which has its key and aggregates, and reports whether having hides it. A failure is none if
// having hides the row without reading the value, since that is how a job guards a division.
func (k *walk) derive() (hidden bool, failure error) {
	first := k.Keys + len(k.Aggregates)
	for _, c := range k.Clamps {
		c.Apply(k.record[k.Keys:])
	}
	plan.Fit(k.record[:first], k.Columns)

	var ofValue, ofHaving error
	for i, d := range k.Derived {
		v, err := d.Program.Eval(k.record)
		if err != nil {
			v = crdt.Null()
			if ofValue == nil {
				ofValue = err
			}
			if k.havingReads(first + i) {
				ofHaving = err
			}
		}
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
	}
	switch {
	case hidden && ofHaving != nil:
		return true, Failure{ofHaving, true}
	case !hidden && ofValue != nil:
		return false, Failure{ofValue, false}
	}
	return hidden, nil
}

func (k *walk) havingReads(slot int) bool {
	return k.Having != nil && expr.Tree(k.Having).Has(func(n *expr.Node) bool { return n.Op == expr.Field && n.Slot == slot })
}
