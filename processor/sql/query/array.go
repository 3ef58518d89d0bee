package query

import (
	"iter"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Bounds of a text or an array that a query puts together.
const (
	maxValueBytes = 8 << 20
	maxValueDepth = 8
)

func valueTooLarge(at sql.Node) error {
	return sql.Errorf(at, tooLarge, "", "a value has more than %d MiB, or is more than %d arrays deep", maxValueBytes>>20, maxValueDepth)
}

// listOf returns the array of some values of a type.
func listOf(at sql.Node, items []crdt.Value, element sqltype.Type) (crdt.Value, error) {
	size := 0
	for _, v := range items {
		size += 8 + len(v.Text())
		if size > maxValueBytes || (v.Kind() == crdt.KindList && v.Depth() >= maxValueDepth) {
			return crdt.Null(), valueTooLarge(at)
		}
	}
	return arrayOf(items, element), nil
}

// arrayOf is listOf without its bounds. An array holds a date as its text, while a Column holds it as a time.
func arrayOf(items []crdt.Value, element sqltype.Type) crdt.Value {
	if element.IsDate() {
		items = lists.Map(items, func(v crdt.Value) crdt.Value {
			if date, _, ok := strings.Cut(v.Text(), "T"); ok {
				return crdt.Text(date)
			}
			return v
		})
	}
	return crdt.ListOf(items...)
}

// elements yields the items of an array of a type, as a Column holds them. Null has none.
func elements(array crdt.Value, t sqltype.Type) iter.Seq[crdt.Value] {
	return func(yield func(crdt.Value) bool) {
		for item := range array.Items() {
			if item, _ = Conform(item, t.Element()); !yield(item) {
				return
			}
		}
	}
}

// list returns a constant array.
func (l *level) list(v crdt.Value, t sqltype.Type) scalar.Expr {
	if t.Element().IsDate() {
		v = arrayOf(slices.Collect(v.Items()), t.Element())
	}
	return l.compute("list "+v.Text(), t, 0, func([]crdt.Value) (crdt.Value, error) { return v, nil })
}

func (s scope) arrayLiteral(e *sql.Literal, t sqltype.Type) (_ scalar.Expr, err error) {
	items, ok := scalar.ArrayItems(e.Text)
	if !ok {
		return scalar.Expr{}, sql.Errorf(e, sql.WrongValue, "'{a,b}'", "'%s' is no array", strict.Shorten(e.Text))
	}
	element := t.Element().Widened()
	for i, item := range items {
		if item.IsNull() || element.Declared() == textType || !s.running {
			continue
		}
		if items[i], err = s.evaluate(&sql.Literal{Pos: e.Pos, Kind: sql.String, Text: item.Text()}, element, "an item"); err != nil {
			return scalar.Expr{}, err
		}
	}
	return s.list(crdt.ListOf(items...), sqltype.ArrayOf(element)), nil
}

// castArray casts each item of an array.
func (s scope) castArray(e *sql.Cast) (scalar.Expr, error) {
	castItem := func(x sql.Expr) sql.Expr { return &sql.Cast{Pos: e.Pos, X: x, To: e.To.Parts[0].Type} }
	null, err := s.translate(castItem(&sql.Literal{Pos: e.Pos}), sqltype.Type{})
	if err != nil {
		return null, err
	}
	to := sqltype.ArrayOf(null.Type)
	array, err := s.typed(e.X, to, "what is cast to an array")
	if err != nil {
		return null, err
	}
	over, item := s.over(e, array.Type.Element())
	cast, err := over.result(castItem(item[0]))
	if err != nil {
		return null, err
	}
	return s.apply("cast "+e.To.String(), sqltype.ArrayOf(cast.Type), []*term{array}, func(args []crdt.Value) (crdt.Value, error) {
		if args[0].IsNull() || cast.bare {
			return args[0], nil
		}
		items, err := each(slices.Collect(elements(args[0], array.Type)), func(v crdt.Value) (crdt.Value, error) { return cast.eval([]crdt.Value{v}) })
		if err != nil {
			return crdt.Null(), err
		}
		return listOf(e, items, cast.Type)
	}), nil
}
