package scalar

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// Pack returns x in the form that is cheapest to keep and to compare: a time or an interval is its milliseconds or microseconds, and all else stays as it is.
func Pack(x Expr) Expr {
	if inner, ok := argumentOf("copied", x); ok {
		return Copied(Pack(inner.As(x.Type)))
	}
	if x.Type.IsInterval() {
		return microsOf(x)
	}
	if x.Type.IsTime() {
		return ticks(x, x.Type)
	}
	return x
}

// Copied returns x, which only converts a field, so that it lets the field's special values through.
func Copied(x Expr) Expr {
	marked := Call("copied", x.Type, x)
	marked.root.at = x.root.at
	return marked
}

// Unpack returns the value of a type whose packed form x gives.
func Unpack(x Expr, typ Type) Expr {
	if typ.IsInterval() {
		return intervalOf(x)
	}
	if typ.IsTime() {
		return ofTicks(x, typ)
	}
	return x.As(typ)
}

// Row returns one value that holds others. Those that are too many for one call are put into rows within it.
func Row(items ...Expr) Expr {
	if len(items) <= expr.MaxArguments {
		return Call("row", Type{Kind: List}, items...)
	}
	var rows []Expr
	for some := range slices.Chunk(items, expr.MaxArguments) {
		rows = append(rows, Row(some...))
	}
	return Row(rows...)
}

// Item returns item i of a Row of n packed values.
func Item(row Expr, i, n int, typ Type) Expr { return Unpack(nested(row, i, n), typ) }

// Typed returns an Item so that a job file knows its type. In derive, the items of a list have none.
func Typed(x Expr) Expr {
	switch name := map[Kind]string{Int: "int", Float: "float", Text: "string"}[x.Type.Base()]; {
	case x.Type.Total, x.Type.Wide:
		return Call("numeric", x.Type, x)
	case x.Type.Nested != nil:
		return Call("list", x.Type, x)
	case name != "":
		return Call(name, x.Type, x)
	case x.Type.Kind == Bool:
		return Infix(x, "==", True, x.Type)
	case x.Type.Kind == Decimal && x.Type.Scale >= 0:
		return decimal(x, x.Type.Scale)
	}
	return x
}

// OfKey returns a member of a key in its type. A decimal without fixed places comes back from a key as the float that prints the same.
func OfKey(x Expr) Expr {
	if x.Type.Total || (x.Type.Kind == Decimal && x.Type.Scale < 0) {
		return Call("numeric", x.Type, x)
	}
	return x
}

// nested returns item i of a Row of n values, through the rows within it.
func nested(row Expr, i, n int) Expr {
	const most = expr.MaxArguments
	if n > most {
		row = nested(row, i/most, (n+most-1)/most)
	}
	return item(row, Whole(int64(i%most)))
}

// Descending returns a value that sorts the other way round than a sort key of any type. Null stays null.
func Descending(key Expr) Expr { return Call("descending", Type{Kind: Any}, key) }

// Reversed returns a packed value that sorts the other way round, and whether its type has one.
func Reversed(x Expr) (Expr, bool) {
	if x.Type.Kind == Bool {
		return Not(x), true
	}
	return negative(x), x.Type.Kind.IsNumber()
}

// sortsPacked reports whether the texts of a type don't sort as their values, as times of three and of six places don't.
func sortsPacked(t Type) bool { return t.Micros || t.IsInterval() }

// OfField reads a record's field as a date, which may be a number of days, or as a decimal with the places that it has.
func OfField(x Expr) Expr {
	if x.Type.IsDate() {
		return Call("truncate_time", x.Type, Call("fit_date", x.Type, x), Quoted("day"))
	}
	return Call("numeric", x.Type, x)
}

// Sorts reports whether the packed values of the type are numbers or texts in the order of SQL.
func Sorts(t Type) bool {
	return (t.Kind.IsNumber() || t.Base() == Text || t.IsTime()) && !t.IsJSON() && t.Kind != sqltype.Inet
}

// TranslateCompared translates expressions that are compared with each other, and packs them alike.
func TranslateCompared(list []sql.Expr, s Scope) ([]Expr, error) {
	t := &translator{scope: s}
	operands, _ := t.comparable(list, "a comparison")
	return lists.Map(operands, Pack), t.err
}
