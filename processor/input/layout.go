package input

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

var columnTypes = [plan.Structured + 1]decode.ColumnType{plan.Untyped: decode.Untyped, plan.Text: decode.TextColumn,
	plan.Integer: decode.IntColumn, plan.Float: decode.FloatColumn, plan.Boolean: decode.BoolColumn,
	plan.Decimal: decode.Untyped} // its digits are left to a conversion

// DeclaredLayout returns what the job file declares of a CSV input; its columns are nil if it declares none.
func DeclaredLayout(in *plan.Input) decode.Layout {
	o := &in.CSV
	l := decode.Layout{Dialect: decode.Dialect{Separator: o.Separator, Notation: o.Notation(), Nulls: o.Nulls, Escape: o.Escape,
		Loose: o.Loose, Encoding: o.Encoding}}
	l.Columns = lists.Map(in.Columns, func(c plan.Column) decode.Column { return decode.Column{Name: c.Name, Type: columnTypes[c.Type]} })
	return l
}

// KnownOfFile returns what a file of inputs of one topic is recognized by.
func KnownOfFile(inputs []*plan.Input) decode.Known {
	o := &inputs[0].CSV
	l := DeclaredLayout(inputs[0])
	k := decode.Known{Columns: l.Columns, Dialect: l.Dialect, Separator: o.Separator != 0, Decimal: o.Decimal != 0, Skip: o.Skip}
	seen := make(map[string]bool)
	for _, in := range inputs {
		for _, f := range in.Fields {
			if !seen[f.Name] && f.Own == 0 {
				k.Wanted = append(k.Wanted, f.Name)
			}
			seen[f.Name] = true
		}
	}
	return k
}
