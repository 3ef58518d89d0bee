package plan

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
)

// RowType is what a plan determines about the values in a column of rows. Every column may also hold null.
type RowType uint8

// The types of the columns of rows.
const (
	RowAny     RowType = iota // any value: a field without a declared type is passed through
	RowBool                   // crdt.KindBool
	RowInt                    // crdt.KindInt
	RowFloat                  // crdt.KindFloat, or crdt.KindInt for a whole number
	RowNumber                 // crdt.KindInt, crdt.KindFloat, crdt.KindDecimal, or crdt.KindBig for a sum beyond 64 bits
	RowText                   // crdt.KindText
	RowDecimal                // crdt.KindDecimal, of the column's Scale
	RowList                   // crdt.KindList
	RowTime                   // crdt.KindText, of the form 2026-03-05T09:00:00.000Z, with six places if it has microseconds
)

// String returns the type's name for messages.
func (t RowType) String() string {
	return [...]string{"any", "bool", "int", "float", "number", "text", "decimal", "list", "time"}[t]
}

// RowColumn is a column of a job's rows.
type RowColumn struct {
	Name  string
	Type  RowType
	Scale int // of RowDecimal
}

// KeyColumns describes the members of the key.
func (s *Stage) KeyColumns() []RowColumn {
	if s.publicKey {
		return slices.Clone(s.publicColumns)
	}
	columns := make([]RowColumn, len(s.Key))
	for i, name := range s.Key {
		if i == len(s.Inputs[0].Key) { // RowMember
			columns[i] = RowColumn{Name: name, Type: RowText}
			break
		}
		columns[i] = CommonColumn(name, lists.Map(s.Inputs, func(in Input) *expr.Program { return in.Key[i] }))
	}
	return columns
}

func (a Aggregate) rowType() RowType {
	switch a.Op.Spec().Gives {
	case aggregate.Count:
		return RowInt
	case aggregate.Float:
		return RowFloat
	case aggregate.Total:
		return RowNumber
	case aggregate.OneOfInput:
		return rowTypeOf(a.Arg)
	case aggregate.List:
		return RowList
	}
	return RowAny
}

func (t RowType) numeric() bool { return t == RowInt || t == RowFloat || t == RowNumber }

// or returns the narrowest type that holds the values of both.
func (t RowType) or(o RowType) RowType {
	switch {
	case t == o:
		return t
	case t.numeric() && o.numeric():
		return RowNumber
	case t == RowTime && o == RowText, t == RowText && o == RowTime:
		return RowText
	}
	return RowAny
}

// GivesTime reports whether an aggregate gives a time, or null.
func GivesTime(a Aggregate) bool { return a.rowType() == RowTime }

// rowTypeOf returns the type of an expression's values. Decimals are RowNumber here; see column.
func rowTypeOf(p *expr.Program) RowType {
	tree := expr.Tree(p)
	if tree.Time {
		return RowTime
	}
	switch tree.Type &^ expr.Null {
	case expr.Bool:
		return RowBool
	case expr.Text:
		return RowText
	case expr.List:
		return RowList
	case expr.Number:
		return cmp.Or(map[expr.Numbers]RowType{expr.Integers: RowInt, expr.Floats: RowFloat}[tree.Numbers], RowNumber)
	}
	return RowAny
}

// ColumnOf describes the column that holds the values of an expression.
func ColumnOf(name string, p *expr.Program) RowColumn {
	return column(name, rowTypeOf(p), expr.Tree(p).Numbers, expr.Tree(p).Scale)
}

// CommonColumn describes the column that holds the values of all of some expressions.
func CommonColumn(name string, all []*expr.Program) RowColumn {
	t := rowTypeOf(all[0])
	for _, p := range all[1:] {
		t = t.or(rowTypeOf(p))
	}
	numbers, scale := KeyNumbers(all)
	return column(name, t, numbers, scale)
}

// AggregateColumn describes the column that holds the results of an aggregate. sqlNumbers is as in Windows.
func AggregateColumn(a Aggregate, sqlNumbers bool) RowColumn {
	if sqlNumbers && a.Op == crdt.OpSum && rowTypeOf(a.Arg) == RowFloat {
		return RowColumn{Name: a.Name, Type: RowFloat}
	}
	numbers, scale := ResultNumbers(a)
	return column(a.Name, a.rowType(), numbers, scale)
}
