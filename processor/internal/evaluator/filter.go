package evaluator

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// Filter takes the records of a source in a topic of JSON or CSV through decode and where, as an Operator does. It is not safe for
// concurrent use.
type Filter struct {
	k Evaluator
	l Result
}

// NewFilter returns the Filter of a source of an input.
func NewFilter(in *plan.Input, source crdt.Source) (*Filter, error) {
	f := &Filter{k: Evaluator{input: in, row: decode.NewRow(len(in.Fields))}}
	return f, f.k.openDecoder(source, input.DeclaredLayout(in))
}

// Pass returns the input's fields of a record, or nil if it has no row or where rejects it. An error says why the record is invalid. The row is valid
// until the next call, and as long as the record is.
func (f *Filter) Pass(r *log.Record) (*decode.Row, error) {
	f.k.lists, f.l.States = f.k.lists[:0], nil
	var err error
	switch {
	case f.k.view != nil:
		err = f.k.see(r, &f.l)
	case r.Oversized:
		err = view.ErrOversized
	default:
		err = f.k.decoder.Decode(r.Value, f.k.row)
	}
	if errors.Is(err, view.ErrNoRow) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f.k.showFields(r, &f.l, false)
	if passes, err := f.k.where(); !passes {
		return nil, err
	}
	return f.k.row, nil
}

// Result returns what the record of the last Pass has shown. invalid is nil, or says why the record is.
func (f *Filter) Result(invalid error) *Result {
	f.l.Decision = outcome.Decision{}
	if invalid != nil {
		f.l.Decision = outcome.Decision{Outcome: crdt.Invalid, Reason: invalid.Error()}
	}
	return &f.l
}

// Value evaluates a value of a select over the record that passed last, as a job's row would have it. It is valid as long as the row
// is. An error says why the record is invalid.
func (f *Filter) Value(p *expr.Program, column *plan.RowColumn) (crdt.Value, error) {
	v, err := f.k.value(p)
	if column.Type == plan.RowDecimal || v.Kind() == crdt.KindDecimal {
		one := [1]crdt.Value{v}
		plan.Fit(one[:], []plan.RowColumn{*column})
		v = one[0]
	}
	return v, err
}
