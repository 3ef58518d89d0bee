package bind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// unnest joins the elements of an array or map to the operand's rows, and gives r their columns. With padded, a row without any stays.
func (o *operand) unnest(f *sql.From, r *relation, padded bool) {
	if len(f.Call.Args) != 1 {
		refuse(f.Call, "one, WITH ORDINALITY, and other[n] for the rest", "UNNEST of %d arrays is not supported", len(f.Call.Args))
	}
	var list sql.Expr = sql.CallAt(f.Call, scalar.Elements, f.Call.Args...)
	if f.Ordinality {
		list = sql.CallAt(list, scalar.Numbered, list)
	}
	if padded {
		list = sql.CallAt(list, scalar.Padded, list)
	}
	n := &logical.Unnest{Pos: f.Call.Pos, Input: o.node, List: o.scope().record(list)}
	n.Element = o.newColumn(sql.NameAt(n, "element"), o.typeOf(n.List).Element())
	o.node = n

	element := n.Element.At(n)
	part := func(i int64, name string) sql.Item {
		return sql.Item{Expr: &sql.Index{Pos: n.Pos, X: element, At: sql.Whole(n, i)}, As: sql.Name{Text: name}}
	}
	var position []sql.Item
	if f.Ordinality {
		position = []sql.Item{part(2, "ordinality")}
		element = part(1, "").Expr
	}
	whole := []sql.Item{{Expr: element, As: sql.Name{Text: cmp.Or(f.As.Text, "unnest")}}}
	switch t := o.typeOf(element); {
	case t.Is(sqltype.ArrayForm) && r.unnamed && !sql.IsCall(f.Call.Args[0], "regexp_groups"): // PostgreSQL would take all levels
		refuse(f.Call, "an UNNEST for each level, after FROM", "unnest of arrays within an array is not supported here")
	case t.Is(sqltype.PairForm) && !r.unnamed:
		r.items = []sql.Item{part(1, "key"), part(2, "value")}
	case t.Is(sqltype.RowForm) && !r.unnamed:
		for _, name := range t.Nested.Names {
			r.items = append(r.items, membersOf(whole, sql.Name{Pos: n.Pos, Text: name.Text, Written: name.Written})...)
		}
		r.hidden = whole
	default:
		r.items = whole
	}
	r.items = append(r.items, position...)
}

// selectedElement names the element of an unnest in a SELECT's list. No text has a name with a zero in it.
const selectedElement = "\x00element"

func isUnnest(e sql.Expr) bool  { return sql.IsCall(e, "unnest") }
func hasUnnest(e sql.Expr) bool { return sql.HasPart(e, isUnnest) }

// unnestAfterFrom returns a query whose unnest(x) stands after FROM, and no longer among its items. Other queries stay.
// Several of them go side by side, as in PostgreSQL: the query takes the positions of the longest array apart.
func unnestAfterFrom(q *sql.Select) *sql.Select {
	var calls []sql.Expr
	sql.Walk(sql.Conjunction(sql.Expressions(q.Items)), func(e sql.Expr) bool {
		if isUnnest(e) && sql.IndexOf(calls, e) < 0 {
			calls = append(calls, e)
		}
		return !isUnnest(e)
	})
	if calls == nil {
		return q
	}
	switch {
	case len(calls) == 1 && groupsOfMatches(calls[0]) != nil:
		return unnestAfterFrom(withFlatGroups(q, calls[0]))
	case mayUnnest(q, calls):
	case unnestsLast(q, calls):
		return unnestAfterFrom(arraysFirst(q))
	default:
		refuse(calls[0], "it after FROM: FROM t, UNNEST(t.items) AS item", "unnest is not supported here")
	}
	call := calls[0].(*sql.Call)
	at := call.Pos
	name := sql.Name{Pos: at, Text: selectedElement}
	if len(calls) > 1 {
		arrays := lists.Map(calls, func(c sql.Expr) sql.Expr { return c.(*sql.Call).Args[0] })
		call = sql.CallAt(call, "unnest", sql.CallAt(call, scalar.Positions, arrays...))
	}
	toElement := func(e sql.Expr) sql.Expr {
		switch element := sql.Reference(name); {
		case sql.IndexOf(calls, e) < 0:
			return nil
		case len(calls) > 1:
			return &sql.Index{Pos: at, X: sql.CallAt(e, scalar.Elements, e.(*sql.Call).Args...), At: element}
		default:
			return element
		}
	}
	moved := *q
	moved.Items = slices.Clone(q.Items)
	for i, item := range q.Items {
		if sql.HasPart(item.Expr, isUnnest) && item.As.Text == "" {
			name, _ := namespace{}.itemName(item.Expr)
			moved.Items[i].As = sql.Name{Pos: at, Text: name}
		}
		moved.Items[i].Expr = sql.Rewrite(item.Expr, toElement)
	}
	moved.GroupBy = lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr { return sql.Rewrite(key, toElement) })
	elements := &sql.From{Name: sql.Name{Pos: at}, As: name, Call: call, Lateral: true}
	moved.From = &sql.From{Name: sql.Name{Pos: at}, Join: &sql.Join{Pos: at, Type: logical.Inner, Left: q.From, Right: elements}}
	return &moved
}

// groupsOfMatches returns the array of arrays behind unnest(regexp_matches(...)), and nil for any other call of unnest.
func groupsOfMatches(call sql.Expr) sql.Expr {
	if args := call.(*sql.Call).Args; len(args) == 1 && isUnnest(args[0]) {
		if inner := args[0].(*sql.Call).Args; len(inner) == 1 && sql.IsCall(inner[0], "regexp_groups") {
			return inner[0]
		}
	}
	return nil
}

// withFlatGroups returns a query in which such a call takes one array apart. No other function of the query may give rows.
func withFlatGroups(q *sql.Select, call sql.Expr) *sql.Select {
	flat := sql.CallAt(call, "unnest", sql.CallAt(call, "array_flatten", groupsOfMatches(call)))
	flatten := func(e sql.Expr) sql.Expr {
		return sql.Rewrite(e, func(part sql.Expr) sql.Expr {
			if sql.IndexOf([]sql.Expr{call}, part) < 0 {
				return nil
			}
			return flat
		})
	}
	out := *q
	out.Items, out.GroupBy = slices.Clone(q.Items), lists.Map(q.GroupBy, flatten)
	for i, item := range q.Items {
		out.Items[i].Expr = flatten(item.Expr)
	}
	return &out
}

// mayUnnest reports whether the calls among a query's items give the same rows after FROM. With aggregates it must group by all of them.
func mayUnnest(q *sql.Select, calls []sql.Expr) bool {
	isPlain := func(e sql.Expr) bool {
		args := e.(*sql.Call).Args
		return (len(calls) == 1 || len(args) == 1) && !slices.ContainsFunc(args, hasUnnest)
	}
	if q.SelectsOver() || !lists.All(calls, isPlain) {
		return false
	}
	aggregated := sql.HasPart(sql.Conjunction(sql.Expressions(q.Items)), func(e sql.Expr) bool { return scalar.Aggregates(e) && hasUnnest(e) })
	return !groups(q) || (!aggregated && lists.All(calls, func(call sql.Expr) bool { return groupsBy(q, call) }))
}

// unnestsLast reports whether the calls among a query's items take arrays apart after its aggregates and window functions.
func unnestsLast(q *sql.Select, calls []sql.Expr) bool {
	isEarly := func(e sql.Expr) bool { return (scalar.Aggregates(e) || sql.HasOver(e)) && hasUnnest(e) }
	return (groups(q) || q.SelectsOver()) && !selectsStar(q) && !sql.HasPart(sql.Conjunction(sql.Expressions(q.Items)), isEarly) &&
		!slices.ContainsFunc(calls, func(call sql.Expr) bool { return groupsBy(q, call) })
}

// arraysFirst splits such a query: one computes the arrays and all other values, and another reads them.
func arraysFirst(q *sql.Select) *sql.Select {
	inner := *q
	inner.With = nil
	inner.Items = slices.Clone(q.Items) // GROUP BY may name them by position or alias
	hoist := func(e sql.Expr) sql.Expr {
		if hasUnnest(e) || !sql.HasPart(e, func(e sql.Expr) bool { return isName(e) || isSubquery(e) || scalar.Aggregates(e) || sql.HasOver(e) }) {
			return nil
		}
		name := sql.Name{Pos: e.Place(), Text: fmt.Sprint("computed value ", len(inner.Items))}
		inner.Items = append(inner.Items, sql.Item{Expr: e, As: name})
		return sql.Reference(name)
	}
	reader := sql.AllOf(&inner)
	reader.Items = nil
	for i, item := range q.Items {
		if hasUnnest(item.Expr) {
			inner.Items[i] = sql.Item{Expr: sql.True(item.Expr)}
		}
		if item.As.Text == "" {
			name, _ := namespace{}.itemName(item.Expr)
			item.As = sql.Name{Pos: item.Expr.Place(), Text: cmp.Or(name, sql.Anonymous)}
		}
		reader.Items = append(reader.Items, sql.Item{Expr: sql.Rewrite(item.Expr, hoist), As: item.As})
	}
	return reader
}

// groupsBy reports whether an expression is part of a key of GROUP BY, or of an item that a key names.
func groupsBy(q *sql.Select, part sql.Expr) bool {
	return slices.ContainsFunc(q.GroupBy, func(key sql.Expr) bool {
		return sql.HasPart(itemOr(key, q), func(e sql.Expr) bool { return sql.Equal(e, part) })
	})
}
