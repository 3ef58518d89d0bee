package sqljob

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// ordered returns the rows of a query with ORDER BY. With LIMIT that is a ranking. Without, it is only checked: rows have no order.
// l is as for nested: each row of the outer query then has a ranking of its own.
func (p *planner) ordered(q *sql.Select, sees []*definition, l *link) (*stage, error) {
	switch {
	case q.OrderBy == nil:
		return nil, sql.Errorf(cmp.Or(q.Limit, q.Offset), sql.Unsupported, "ORDER BY before it", "LIMIT or OFFSET without ORDER BY is not supported: regions would keep different rows")
	case p.inPipe:
		return nil, sql.Errorf(q.OrderBy[0].Expr, sql.Unsupported, sourcemap.ViewAndSink, "a pipe keeps the order of its records")
	case q.Limit == nil && q.Offset != nil:
		return nil, sql.Errorf(q.Offset, sql.Unsupported, "LIMIT beside it", "a ranking of all rows is not supported")
	}
	l = cmp.Or(l, new(link))
	l.ordered, l.firstBy = true, firstBy(q)
	s, order, err := p.withOrder(q, sees, l)
	if err != nil || q.Limit == nil {
		return s, err
	}
	if s.ranking.pending() {
		return nil, s.ranking.unbounded()
	}
	if err := l.requireEqualities(); err != nil && !l.seeks {
		return nil, err
	}
	return s.top(q, order, expressions(s.items[len(s.items)-len(l.keys):]))
}

// withOrder returns all rows of a query, and its order as expressions of their stage.
func (p *planner) withOrder(q *sql.Select, sees []*definition, l *link) (*stage, []sql.Order, error) {
	all := unordered(q)
	all.With = nil
	if all.Compound != nil {
		all = sql.AllOf(all)
	}
	// What is no position is selected once more, after the query's own items.
	own := all.Items
	for _, o := range q.OrderBy {
		if _, position := rewrite.WholeNumber(o.Expr); !position && !isSelected(o.Expr, own) {
			all.Items = append(slices.Clip(all.Items), sql.Item{Expr: o.Expr})
		}
	}
	s, err := p.selection(all, sees, false, l)
	if err != nil {
		return nil, nil, err
	}
	keys := s.items[len(s.items)-len(l.keys):]
	shown := len(s.items) - len(keys) - (len(all.Items) - len(own))
	more := s.items[shown:]
	s.items = s.items[:shown]
	order := slices.Clone(q.OrderBy)
	for i, o := range order {
		var item sql.Item
		switch n, position := rewrite.WholeNumber(o.Expr); {
		case position && (n < 1 || n > int64(shown)):
			err = sql.NoPosition(o.Expr.(*sql.Literal), "ORDER BY", shown)
		case position:
			item = s.items[n-1]
		case isSelected(o.Expr, own):
			item, err = namespace{{items: s.items}}.find(o.Expr.(*sql.Column))
		case q.Distinct && indexOf(expressions(s.items), more[0].Expr) < 0:
			err = sql.Errorf(o.Expr, sql.WrongGrouping, "it among the items of the SELECT", "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
		default:
			item = more[0]
			more = more[1:]
		}
		if err != nil {
			return nil, nil, err
		}
		order[i].Expr = item.Expr
	}
	s.items = slices.Concat(s.items, keys)
	return s, order, nil
}

// unordered returns a copy of a query without ORDER BY, LIMIT and OFFSET.
func unordered(q *sql.Select) *sql.Select {
	all := *q
	all.OrderBy = nil
	all.Limit = nil
	all.Offset = nil
	return &all
}

// isSelected reports whether an expression is the name of an item. In ORDER BY that comes before the name of a column.
func isSelected(e sql.Expr, items []sql.Item) bool {
	name, ok := e.(*sql.Column)
	return ok && len(name.Path) == 1 && slices.ContainsFunc(items, func(item sql.Item) bool {
		return cmp.Or(item.As.Text, namespace{}.defaultName(item.Expr)) == name.Path[0].Text
	})
}

// top returns the rows of the stage that LIMIT and OFFSET keep of each partition.
func (s *stage) top(q *sql.Select, order []sql.Order, partition []sql.Expr) (*stage, error) {
	count, ok := rewrite.WholeNumber(q.Limit)
	if !ok || count < 1 {
		return nil, sql.Errorf(q.Limit, sql.WrongValue, "a number from 1 to "+strconv.Itoa(aggregate.MaxLength), "argument of LIMIT must be a positive constant")
	}
	skipped, ok := rewrite.WholeNumber(cmp.Or(q.Offset, number(q, 0)))
	if !ok || skipped < 0 || (skipped > 0 && q.WithTies) {
		return nil, sql.Errorf(q.Offset, sql.WrongValue, "a number from 0, and none beside WITH TIES", "argument of OFFSET must be a constant that is not negative")
	}
	at := q.Limit.Place()
	call := &sql.Call{Pos: at, Name: "row_number", Over: &sql.Over{Pos: at}}
	if q.WithTies {
		call.Name = "rank"
	}
	r := &ranking{call: call, partition: partition, order: order, place: newPlace(call)}
	s, err := s.rank(r)
	if err != nil {
		return nil, err
	}
	var kept sql.Expr = &sql.Binary{Pos: at, Op: "<=", X: r.place.at(at), Y: number(at, skipped+count)}
	if skipped > 0 {
		kept = sql.And(kept, &sql.Binary{Pos: at, Op: ">", X: r.place.at(at), Y: q.Offset})
	}
	return s.filter(kept)
}
