package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// explode returns a row for each element of a list in each row of a stage, and that element. A topic's records are exploded as they
// are read. Other rows hand their list to a next stage, and more expressions are then rewritten to be over that.
func (p *planner) explode(s *stage, list sql.Expr, more ...*sql.Expr) (_ *stage, element sql.Expr, err error) {
	switch {
	case p.inPipe:
		return nil, nil, sql.Errorf(list, sql.Unsupported, sourcemap.ViewAndSink, "a pipe writes at most one record for each that it reads")
	case s.ranking.pending():
		return nil, nil, s.ranking.unbounded()
	case s.windows != nil && s.windows.call.Kind == "session":
		return nil, nil, sql.Errorf(list, sql.Unsupported, "a second job that reads the sessions", "several rows for one of a session are not supported")
	case s.readsTopic() && !s.in.table && !s.in.sharesOffsets():
		x, err := scalar.Translate(list, sqltype.Type{}, s.in.scope)
		s.in.node.add(mapping(list, "explode", formula(list, "of", x)))
		c := &column{Expr: scalar.OfPart(untyped(plan.ItemField), x.Type.Element()), name: "element", field: plan.ItemField}
		return s, s.in.derive(c.field, c).at(list), err
	case s.cuts() && !s.combines():
		return nil, nil, orAsColumns(sql.Errorf(list, sql.Unsupported, "it in a view, and windows of that view", "UNNEST of these windows is not supported"), s.windows)
	case s.combines() && s.needsBounds(list):
		if s, err = s.close(append(more, &list)...); err != nil {
			return nil, nil, err
		}
	}
	next, err := s.close(more...)
	if err != nil {
		return nil, nil, err
	}
	// The list is a call that no query can name, so nothing else reads its column, whose name will stand for an element.
	c, err := s.newColumn(&next.in.columns, list, "element")
	use(c.at(list))
	s.exploded = true
	next.in.node.add(text(list, "explode", c.name))
	return next, (&column{Expr: scalar.OfPart(untyped(c.name), c.Type.Element()), name: c.name}).at(list), err
}

// explodeOperand is explode for a list as it is written.
func (p *planner) explodeOperand(o *operand, list sql.Expr) (element sql.Expr, _ error) {
	b := &binder{planner: p, names: o.names}
	if list = b.record(list); b.err != nil {
		return nil, b.err
	}
	err := p.advance(o, func(s *stage) (rows *stage, err error) {
		rows, element, err = p.explode(s, list)
		return rows, err
	})
	return element, err
}

// unnest joins the elements of an array or map to the operand's rows, and gives r their columns. With padded, a row without any stays.
func (p *planner) unnest(o *operand, f *sql.From, r *relation, padded bool) error {
	if len(f.Call.Args) != 1 {
		return sql.Errorf(f.Call, sql.Unsupported, "one, WITH ORDINALITY, and other[n] for the rest", "UNNEST of %d arrays is not supported", len(f.Call.Args))
	}
	list := callAt(f.Call, scalar.Elements, f.Call.Args...)
	if f.Ordinality {
		list = callAt(list, scalar.Numbered, list)
	}
	if padded {
		list = callAt(list, scalar.Padded, list)
	}
	element, err := p.explodeOperand(o, list)
	if err != nil {
		return err
	}
	part := func(i int64, name string) sql.Item {
		return sql.Item{Expr: &sql.Index{Pos: list.Pos, X: element, At: number(list, i)}, As: sql.Name{Text: name}}
	}
	var position []sql.Item
	if f.Ordinality {
		position = []sql.Item{part(2, "ordinality")}
		element = part(1, "").Expr
	}
	whole := []sql.Item{{Expr: element, As: sql.Name{Text: cmp.Or(f.As.Text, "unnest")}}}
	t, err := o.rows.typeOf(element)
	switch {
	case t.Is(sqltype.ArrayForm) && r.unnamed && !sql.IsCall(f.Call.Args[0], "regexp_groups"): // PostgreSQL would take all levels
		return sql.Errorf(f.Call, sql.Unsupported, "an UNNEST for each level, after FROM", "unnest of arrays within an array is not supported here")
	case t.Is(sqltype.PairForm) && f.As.Text != selectedElement:
		r.items = []sql.Item{part(1, "key"), part(2, "value")}
	case t.Is(sqltype.RowForm) && !r.unnamed:
		for _, name := range t.Nested.Names {
			r.items = append(r.items, membersOf(whole, scalar.NameOf(name, f.Call.Pos))...)
		}
		r.hidden = whole
	default:
		r.items = whole
	}
	r.items = append(r.items, position...)
	return err
}

// selectedElement names the element of an unnest in a SELECT's list. No text has a name with a zero in it.
const selectedElement = "\x00element"

func isUnnest(e sql.Expr) bool { return sql.IsCall(e, "unnest") }

// unnestAfterFrom returns a query whose unnest(x) stands after FROM, and no longer among its items. Other queries stay.
// Several of them go side by side, as in PostgreSQL: the query takes the positions of the longest array apart.
func (p *planner) unnestAfterFrom(q *sql.Select) (*sql.Select, error) {
	var calls []sql.Expr
	sql.Walk(allOf(expressions(q.Items)), func(e sql.Expr) bool {
		if isUnnest(e) && indexOf(calls, e) < 0 {
			calls = append(calls, e)
		}
		return !isUnnest(e)
	})
	if calls == nil {
		return q, nil
	}
	if !p.mayUnnest(q, calls) {
		return nil, sql.Errorf(calls[0], sql.Unsupported, "it after FROM: FROM t, UNNEST(t.items) AS item", "unnest beside aggregates, OVER or another unnest is not supported")
	}
	call := calls[0].(*sql.Call)
	at := call.Pos
	name := sql.Name{Pos: at, Text: selectedElement}
	if len(calls) > 1 {
		arrays := lists.Map(calls, func(c sql.Expr) sql.Expr { return c.(*sql.Call).Args[0] })
		call = callAt(call, "unnest", callAt(call, scalar.Positions, arrays...))
	}
	toElement := func(e sql.Expr) sql.Expr {
		switch element := sql.Reference(name); {
		case indexOf(calls, e) < 0:
			return nil
		case len(calls) > 1:
			return &sql.Index{Pos: at, X: callAt(e, scalar.Elements, e.(*sql.Call).Args...), At: element}
		default:
			return element
		}
	}
	moved := *q
	moved.Items = slices.Clone(q.Items)
	for i, item := range q.Items {
		if first(item.Expr, isUnnest) != nil && item.As.Text == "" {
			moved.Items[i].As = sql.Name{Pos: at, Text: namespace{}.defaultName(item.Expr)}
		}
		moved.Items[i].Expr = sql.Rewrite(item.Expr, toElement)
	}
	moved.GroupBy = lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr { return sql.Rewrite(key, toElement) })
	elements := &sql.From{Name: sql.Name{Pos: at}, As: name, Call: call, Lateral: true}
	moved.From = &sql.From{Name: sql.Name{Pos: at}, Join: &sql.Join{Pos: at, Type: "inner", Left: q.From, Right: elements}}
	return &moved, nil
}

// mayUnnest reports whether the calls among a query's items give the same rows after FROM. With aggregates it must group by all of them.
func (p *planner) mayUnnest(q *sql.Select, calls []sql.Expr) bool {
	hasUnnest := func(e sql.Expr) bool { return first(e, isUnnest) != nil }
	isPlain := func(e sql.Expr) bool {
		args := e.(*sql.Call).Args
		return (len(calls) == 1 || len(args) == 1) && !slices.ContainsFunc(args, hasUnnest)
	}
	items := allOf(expressions(q.Items))
	switch {
	case first(items, sql.HasOver) != nil || !lists.All(calls, isPlain):
		return false
	}
	aggregated := first(items, func(e sql.Expr) bool { return scalar.Aggregates(e) && hasUnnest(e) }) != nil
	return !groups(q) || (!aggregated && lists.All(calls, func(call sql.Expr) bool { return groupsBy(q, call) }))
}

// groupsBy reports whether an expression is part of a key of GROUP BY, or of an item that a key names.
func groupsBy(q *sql.Select, part sql.Expr) bool {
	return slices.ContainsFunc(q.GroupBy, func(key sql.Expr) bool {
		return sql.HasPart(itemOr(key, q), func(e sql.Expr) bool { return sql.Equal(e, part) })
	})
}
