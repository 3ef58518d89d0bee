package read

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// shape gives the rows of an earlier generation the columns of the serving one, by name. A nil shape changes nothing.
type shape struct{ key, values []member }

// member is a column of the answer, and where the earlier generation has it.
type member struct {
	plan.RowColumn
	from int // -1 if it has none
}

func newShape(from, to *plan.Stage) *shape {
	from, to = from.Public(), to.Public()
	if slices.Equal(from.KeyColumns(), to.KeyColumns()) && slices.Equal(from.ValueColumns(), to.ValueColumns()) {
		return nil
	}
	return &shape{membersOf(from.KeyColumns(), to.KeyColumns()), membersOf(from.ValueColumns(), to.ValueColumns())}
}

func membersOf(from, to []plan.RowColumn) []member {
	return lists.Map(to, func(c plan.RowColumn) member {
		return member{c, slices.IndexFunc(from, func(old plan.RowColumn) bool {
			return old.Name == c.Name && (c.Type != plan.RowTime || old.Type == plan.RowTime) // not every text is a time
		})}
	})
}

// of returns a row in the answer's columns. Its encoded key stays its generation's, and so does its place in the order.
func (s *shape) of(r *rows.Row) *rows.Row {
	if s == nil {
		return r
	}
	out := *r
	out.KeyValues = lists.Map(s.key, func(m member) crdt.Value { return m.of(r.KeyValues) })
	out.Values = lists.Map(s.values, func(m member) crdt.Value { return m.of(r.Values) })
	return &out
}

// of returns the member's value in its column's type, or null if it can't have that type.
func (m member) of(values []crdt.Value) crdt.Value {
	if m.from < 0 || values[m.from].IsNull() {
		return crdt.Null()
	}
	v := values[m.from]
	if _, ok := special.Number(v.Text()); ok && (m.Type == plan.RowFloat || m.Type == plan.RowNumber || m.Type == plan.RowDecimal) {
		return v
	}
	kind := v.Kind()
	number := kind == crdt.KindInt || kind == crdt.KindFloat || kind == crdt.KindDecimal || kind == crdt.KindBig
	fits := true
	switch m.Type {
	case plan.RowText:
		if kind != crdt.KindText {
			v = crdt.Text(string(v.AppendJSON(nil)))
		}
	case plan.RowBool:
		fits = kind == crdt.KindBool
	case plan.RowList:
		fits = kind == crdt.KindList
	case plan.RowNumber:
		fits = number
	case plan.RowInt:
		v = v.Canonical()
		fits = v.Kind() == crdt.KindInt
	case plan.RowFloat:
		if fits = number; fits {
			v = crdt.Float(v.NearestFloat())
		}
	case plan.RowDecimal:
		if fits = number; fits {
			v, fits = decimal.Round(v, m.Scale)
		}
	}
	if !fits {
		return crdt.Null()
	}
	return v
}
