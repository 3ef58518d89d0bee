package emit

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
)

// Mask returns what gives the job's rows the keys of the spec's Stage.
func (s Spec) Mask() *rowid.Mask { return rowid.NewMask(s.Stage.Plan.Last(), s.Secret) }

// Namer writes and reads what a flat sink keeps beside each row, since a repair can't learn the row's key from its columns. That is
// the key itself if the columns have all of it, and otherwise its id. It is not safe for concurrent use.
type Namer struct {
	stage  *plan.Stage
	mask   *rowid.Mask
	opaque bool
}

// Namer returns that of a flat sink with some columns.
func (s Spec) Namer(columns []sinks.FlatColumn) *Namer {
	has := func(member string) bool {
		return member == plan.RowMember || slices.ContainsFunc(columns, func(c sinks.FlatColumn) bool { return c.From == member })
	}
	opaque := s.Stage.Opaque || (!s.Stage.Plan.Outward.PlainKeys && !lists.All(s.Stage.Key, has))
	return &Namer{stage: s.Stage, mask: s.Mask(), opaque: opaque}
}

// Append appends a row's name.
func (n *Namer) Append(b []byte, row *rows.Row) []byte {
	switch {
	case n.stage.IsPublic(): // the row has its id already
		return row.KeyValues[len(row.KeyValues)-1].AppendKey(b)
	case n.opaque:
		return n.mask.ID(row.Key).AppendKey(b)
	}
	return append(b, row.Key...)
}

// Read gives a row the key in a name, and reports whether that is one of the job's. The key is valid until the next call.
func (n *Namer) Read(row *rows.Row, name []byte) bool {
	var err error
	row.Key = n.mask.Reveal(name)
	row.KeyValues, err = n.stage.Plan.Last().DecodeKey(row.Key)
	return err == nil
}
