package encode

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/times"
)

// Member reads one member of rows.
type Member func(*rows.Row) crdt.Value

// MemberOf returns the reader of a value, a member of the key or a bound, which the stage's rows must have.
func MemberOf(stage *plan.Stage, name string) Member {
	if i := slices.IndexFunc(stage.ValueColumns(), func(c plan.RowColumn) bool { return c.Name == name }); i >= 0 {
		return func(row *rows.Row) crdt.Value { return valueOf(row, i) }
	}
	if i := slices.Index(stage.Key, name); i >= 0 {
		return func(row *rows.Row) crdt.Value { return row.KeyValues[i] }
	}
	i := slices.Index([]string{plan.WindowStart, plan.WindowEnd}, name)
	return func(row *rows.Row) crdt.Value { return crdt.Text(times.MicroText(bounds(row)[i] * 1000)) }
}
