package plan

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/expr"
)

// KeyNumbers says which numbers a member of the key has, as expr.Node does, given its expression in each input.
func KeyNumbers(members []*expr.Program) (numbers expr.Numbers, scale int) {
	trees := make([]*expr.Node, len(members))
	for i, p := range members {
		trees[i] = expr.Tree(p)
	}
	return expr.CommonNumbers(trees...)
}

// ResultNumbers says which numbers an aggregate gives, as expr.Node does.
func ResultNumbers(a Aggregate) (numbers expr.Numbers, scale int) {
	spec := a.Op.Spec()
	if spec.Gives == aggregate.Count {
		return expr.Counted, 0
	}
	if a.Arg == nil {
		return 0, 0
	}
	switch numbers, scale = expr.CommonNumbers(expr.Tree(a.Arg)); {
	case spec.Mean && numbers == expr.Decimals && scale+aggregate.QuotientPlaces <= expr.MaxPlaces:
		return numbers, scale + aggregate.QuotientPlaces
	case (spec.Gives == aggregate.Total || spec.Gives == aggregate.OneOfInput) && numbers != expr.Written:
		return numbers, scale
	}
	return 0, 0
}

// column describes a column of a type. One of numbers is a RowDecimal if they are decimals of a known scale.
func column(name string, t RowType, numbers expr.Numbers, scale int) RowColumn {
	if t.numeric() && numbers == expr.Decimals {
		return RowColumn{Name: name, Type: RowDecimal, Scale: scale}
	}
	return RowColumn{Name: name, Type: t}
}

// Fit makes values what their columns hold. A key has lost its scale, and gets it back. A decimal whose scale is not known has its
// fewest places, so that a row does not depend on how a record wrote it.
func Fit(values []crdt.Value, columns []RowColumn) {
	for i := range min(len(values), len(columns)) {
		if columns[i].Type == RowDecimal || values[i].Kind() == crdt.KindDecimal {
			values[i] = fit(values[i], columns[i])
		}
	}
}

func fit(v crdt.Value, c RowColumn) crdt.Value {
	switch {
	case c.Type == RowFloat:
		return crdt.Float(v.NearestFloat())
	case c.Type != RowDecimal:
		return decimal.Trim(v)
	case v.IsNull():
		return v
	}
	if padded, ok := decimal.Round(v, c.Scale); ok {
		return padded
	}
	return v
}
