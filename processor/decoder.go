package processor

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/plan"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
)

// Decoder decodes the records of a source in a topic of JSON or CSV, as a job would, and judges nothing. It is not safe for concurrent use.
type Decoder struct{ k looker }

// NewDecoder returns the Decoder of a source of an input.
func NewDecoder(in *plan.Input, source crdt.Source) (*Decoder, error) {
	v, err := newView(in, source, DeclaredLayout(in))
	return &Decoder{looker{input: in, view: v, row: decode.NewRow(len(in.Fields))}}, err
}

// Decode returns the input's fields of a record. The row is valid until the next call, and as long as the record is.
func (d *Decoder) Decode(r *log.Record) (*decode.Row, error) { return d.k.row, d.k.see(r, new(look)) }
