package evaluator

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
)

// maxExploded bounds the bytes of the keys and texts of one record's rows: each may repeat a large field of the record.
const maxExploded = expr.MaxValue

// explode makes a row of each element of the record's array that passes where. The record has one outcome: if an element
// has no key or arguments, none counts.
func (k *Evaluator) explode(l *Result) (crdt.Outcome, string) {
	count, items, unfit := k.elements()
	if unfit != "" {
		return crdt.Invalid, unfit
	}
	var rows []MadeRow
	size, kept, lists := 0, 0, len(k.lists)
	one := Result{Key: l.Key, Args: make([]crdt.Value, k.Width())}
	for i := range count {
		if items != nil {
			k.row.Values[0] = items[i]
		} else {
			k.view.LoadItem(k.row, i)
		}
		k.rowNumber = len(rows)
		passes, reason := k.element(&one)
		l.Key, k.lists = one.Key[:0], k.lists[:lists] // the row gets copies below
		if reason != "" {
			return crdt.Invalid, fmt.Sprintf("%s[%d]: %s", k.input.Explode, i, reason)
		}
		if !passes {
			continue
		}
		if reason = k.keeper.weigh(&kept, &one); reason != "" {
			return crdt.Invalid, reason
		}
		row := MadeRow{slices.Clone(one.Key), make([]crdt.Value, len(one.Args)), i}
		for a, v := range one.Args {
			row.Args[a], size = v.Clone(), size+len(v.Text())
		}
		if rows, size = append(rows, row), size+len(row.Key); size > maxExploded {
			return crdt.Invalid, fmt.Sprintf("the keys and texts of the elements of %s take more than %d bytes", k.input.Explode, maxExploded)
		}
	}
	k.view.ShowItems(k.row)
	if rows == nil {
		return crdt.Filtered, ""
	}
	k.keepOrder(rows)
	l.Made = &Made{Rows: rows, Exploded: true}
	return crdt.Counted, ""
}

// elements returns how many elements the record's array has, or why the record is invalid. If an expression gives them, it returns them too.
func (k *Evaluator) elements() (count int, computed []crdt.Value, reason string) {
	of := k.input.Reading.Items
	switch {
	case of != nil:
	case k.row.States[0] == decode.List:
		return k.view.Items(), nil, ""
	case k.row.Values[0].IsNull():
		return 0, nil, ""
	default:
		return 0, nil, k.input.Explode + " is no array"
	}
	list, err := of.Eval(k.row.Values)
	switch {
	case err != nil:
		return 0, nil, k.because(err)
	case list.Kind() != crdt.KindList && !list.IsNull():
		return 0, nil, of.String() + " is no list"
	}
	for item := range list.Items() {
		if len(computed) == decode.MaxItems {
			return 0, nil, fmt.Sprintf("more than %d elements in %s", decode.MaxItems, of)
		}
		computed = append(computed, item)
	}
	return len(computed), computed, ""
}

// element evaluates where, key and arguments of the element in the evaluator's row.
func (k *Evaluator) element(l *Result) (passes bool, reason string) {
	switch passes, err := k.where(); {
	case err != nil:
		return false, k.because(err)
	case !passes:
		return false, ""
	}
	if reason = k.key(l); reason == "" {
		reason = k.arguments(l)
	}
	return reason == "", reason
}
