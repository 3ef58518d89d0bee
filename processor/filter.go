package processor

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/plan"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
)

// Filter takes the records of a source in a topic of JSON or CSV through decode and where, as an Operator does. It is not safe for
// concurrent use.
type Filter struct{ k looker }

// NewFilter returns the Filter of a source of an input.
func NewFilter(in *plan.Input, source crdt.Source) (*Filter, error) {
	v, err := newView(in, source, DeclaredLayout(in))
	return &Filter{looker{input: in, view: v, row: decode.NewRow(len(in.Fields))}}, err
}

// Pass returns the input's fields of a record, or nil if where rejects it. An error says why the record is invalid. The row is valid
// until the next call, and as long as the record is.
func (f *Filter) Pass(r *log.Record) (*decode.Row, error) {
	if err := f.k.see(r, new(look)); err != nil {
		return nil, err
	}
	if passes, err := f.k.where(); !passes {
		return nil, err
	}
	return f.k.row, nil
}
