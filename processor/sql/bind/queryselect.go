package bind

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// isSorted reports whether a query has ORDER BY, LIMIT or OFFSET.
func isSorted(q *sql.Select) bool { return q.OrderBy != nil || q.Limited() }

// selectAsWritten returns the plan of one SELECT of a query, with all its clauses.
func (b *binder) selectAsWritten(q *sql.Select, env environment) logical.Node {
	if q.Compound != nil || q.Values != nil { // it is sorted
		all := sql.AllOf(unordered(q))
		all.OrderBy, all.Limit, all.Offset, all.WithTies = q.OrderBy, q.Limit, q.Offset, q.WithTies
		q = all
	}
	if all := q.From.Relations(); len(all) > MaxRelations {
		fail(sql.Errorf(all[MaxRelations].Name, sql.TooComplex, "", "FROM has more than %d relations", MaxRelations))
	}
	defer func(ofReader []*sql.Column) { b.sharedBounds = ofReader }(b.sharedBounds)
	b.sharedBounds = nil

	q, groupWindow := windowAfterFrom(q)
	o := b.joinsAsWritten(q.From, nil, env)
	s := &selectList{scope: o.scope(), query: q, overs: new(overs)}
	s.groupWindow = groupWindow
	rows := o.node
	if q.Where != nil {
		rows = &logical.Filter{Pos: q.Where.Place(), Input: rows, Where: s.condition(q.Where)}
	}
	rows = s.result(rows)
	b.checkSharedBounds(o.node)
	return rows
}

// result returns the plan of all that follows WHERE in a query.
func (s *selectList) result(input logical.Node) logical.Node {
	q := s.query
	list := &resultList{selectList: s, items: s.bind()}
	list.shown = len(list.items)
	keys := lists.Map(q.GroupBy, list.groupKey)
	having := s.aliasing(len(q.Items)).condition(q.Having)
	on := lists.Map(q.DistinctOn, func(e sql.Expr) int { return list.sortKey(e, "DISTINCT ON") })
	order := lists.Map(q.OrderBy, func(o sql.Order) int { return list.sortKey(o.Expr, "ORDER BY") })
	qualify := list.qualify()

	var rows logical.Node = &logical.Project{Pos: q.Pos, Input: input, Items: list.items, Qualify: qualify}
	isAggregated := func(item logical.Item) bool { return logical.HasPart(item.Expr, s.catalog.Aggregates) }
	if q.GroupBy != nil || q.Sets != nil || having != nil || slices.ContainsFunc(list.items, isAggregated) || logical.HasPart(qualify, s.catalog.Aggregates) {
		rows = &logical.Aggregate{Pos: q.Pos, Input: input, Keys: keys, Sets: q.Sets, Items: list.items, Having: having, Qualify: qualify}
	}
	if q.Distinct {
		rows = s.distinctOf(rows)
	}
	if !isSorted(q) && on == nil {
		return rows
	}
	return list.sorted(rows, on, order)
}

// distinctOf returns the different rows of a Project or an Aggregate.
func (b *binder) distinctOf(rows logical.Node) logical.Node {
	n := &logical.Aggregate{Pos: rows.Place(), Input: rows, Distinct: true}
	if p, ok := rows.(*logical.Project); ok {
		n.Input, n.Items, n.Qualify = p.Input, p.Items, p.Qualify
	} else {
		n.Items = b.copies(rows, rows.Columns())
	}
	n.Keys = lists.Map(n.Items, func(item logical.Item) sql.Expr { return item.Expr })
	return n
}

// aliased returns the bound item that has a name as its alias among the first ones, or nil.
func (s *selectList) aliased(name *sql.Column, items int) sql.Expr {
	i := slices.IndexFunc(s.query.Items[:items], func(item sql.Item) bool { return item.As.Text == name.Path[0].Text })
	if i < 0 || len(name.Path) > 1 {
		return nil
	}
	return s.item(i)
}

// resultList has the items of a query's SELECT, and after the shown ones what only ORDER BY and DISTINCT ON need.
type resultList struct {
	*selectList
	items []logical.Item
	shown int
}

// position returns that of the shown item which an entry of a clause names by its number or its name, or -1.
func (l *resultList) position(e sql.Expr, clause string) int {
	if number, ok := e.(*sql.Literal); ok {
		n, err := strconv.Atoi(number.Text)
		switch {
		case number.Kind != sql.Number || err != nil:
			fail(sql.Errorf(e, sql.Syntax, "a column, an expression, or a position in the select list", "non-integer constant in %s", clause))
		case n < 1 || n > l.shown:
			fail(sql.NoPosition(number, clause, l.shown))
		}
		return n - 1
	}
	name, ok := e.(*sql.Column)
	if !ok || len(name.Path) > 1 {
		return -1
	}
	found := -1
	for i, item := range l.items[:l.shown] {
		switch {
		case item.Name.Text != name.Path[0].Text:
		case found < 0:
			found = i
		case !logical.Equal(l.items[found].Expr, item.Expr):
			fail(sql.Errorf(e, sql.AmbiguousColumn, "a position in the select list", "%s %s is ambiguous", clause, item.Name.Text))
		}
	}
	return found
}

// groupKey binds an entry of GROUP BY. A column takes precedence over an item of the same name there.
func (l *resultList) groupKey(e sql.Expr) sql.Expr {
	if name, ok := e.(*sql.Column); !ok || l.names.lookUpInQuery(name) == nil {
		if i := l.position(e, "GROUP BY"); i >= 0 {
			return l.items[i].Expr
		}
	}
	return l.expr(e)
}

// sortKey returns the position of the item for an entry of ORDER BY or DISTINCT ON. It adds one if there is none.
func (l *resultList) sortKey(e sql.Expr, clause string) int {
	var bound sql.Expr
	if i := l.position(e, clause); i >= 0 {
		bound = l.items[i].Expr
	} else {
		sc := *l.scope
		sc.overs = l.overs
		bound = sc.expr(e)
	}
	if i := slices.IndexFunc(l.items, func(item logical.Item) bool { return logical.Equal(item.Expr, bound) }); i >= 0 {
		return i
	}
	if l.query.Distinct {
		fail(notSelected(e))
	}
	l.items = append(l.items, l.newItem(sql.Name{Pos: e.Place()}, bound))
	return len(l.items) - 1
}

// qualify binds the condition of QUALIFY, or returns nil. An alias takes precedence over a column there, except in the arguments of aggregates and
// window functions.
func (l *resultList) qualify() sql.Expr {
	all := len(l.query.Items)
	sc := l.aliasing(all)
	sc.overs = l.overs
	condition := sql.Rewrite(l.query.Qualify, func(e sql.Expr) sql.Expr {
		if name, ok := e.(*sql.Column); ok && l.aliased(name, all) != nil {
			return l.aliased(name, all)
		}
		if isName(e) || isSubquery(e) || sql.HasOver(e) || l.catalog.Aggregates(e) || l.groupBound(e) != nil {
			return sc.expr(e)
		}
		return nil
	})
	l.count(condition)
	return condition
}

// sorted returns rows in the query's order. on and order have the positions of the columns for DISTINCT ON and ORDER BY.
func (l *resultList) sorted(rows logical.Node, on, order []int) logical.Node {
	q, columns := l.query, rows.Columns()
	if q.WithTies && order == nil {
		fail(sql.Errorf(q.Limit, sql.Syntax, "ORDER BY before it", "WITH TIES cannot be specified without ORDER BY clause"))
	}
	n := &logical.Sort{Pos: q.Pos, Input: rows, Shown: l.shown, Limit: l.expr(q.Limit), Offset: l.expr(q.Offset), Ties: q.WithTies}
	for i, e := range q.DistinctOn {
		n.DistinctOn = append(n.DistinctOn, columns[on[i]].At(e))
	}
	unsorted := slices.Clone(on)
	for i, o := range q.OrderBy {
		if len(unsorted) > 0 && !slices.Contains(on, order[i]) {
			fail(sql.Errorf(o.Expr, sql.WrongReference, "", "ORDER BY must begin with the expressions of DISTINCT ON"))
		}
		unsorted = slices.DeleteFunc(unsorted, func(key int) bool { return key == order[i] })
		o.Expr = columns[order[i]].At(o.Expr)
		n.Order = append(n.Order, o)
	}
	return n
}

func isGroupWindow(e sql.Expr) bool {
	return sql.IsCall(e, logical.Tumble, logical.Hop, logical.Session)
}

// windowAfterFrom returns a query that has TUMBLE, HOP or SESSION in GROUP BY as one that has it after FROM, and that call. Other
// queries stay.
func windowAfterFrom(q *sql.Select) (*sql.Select, *sql.Call) {
	i := slices.IndexFunc(q.GroupBy, isGroupWindow)
	if i < 0 {
		return q, nil
	}
	call := q.GroupBy[i].(*sql.Call)
	if len(call.Args) < 2 || !isName(call.Args[0]) || q.From == nil || q.From.Join != nil || q.From.Window != nil || q.From.Lateral {
		refuse(call, "FROM "+strings.ToUpper(call.Name)+"((SELECT ...), ts, the same intervals) GROUP BY window_start, window_end",
			"a window in GROUP BY must go by a column of the only relation")
	}
	time := call.Args[0].(*sql.Column).Path
	from, moved := *q.From, *q
	from.Window = &sql.Window{Pos: call.Pos, Kind: call.Name, Time: time[len(time)-1], Args: call.Args[1:]}
	moved.From, moved.GroupBy = &from, slices.Clone(q.GroupBy)
	moved.GroupBy[i] = sql.Reference(sql.NameAt(call, logical.WindowEnd))
	return &moved, call
}

// groupBounds has the column for each ending of TUMBLE_START and its like.
var groupBounds = map[string]string{"start": logical.WindowStart, "end": logical.WindowEnd, "rowtime": logical.WindowTime}

// groupBound returns the name that such a call stands for, and nil for other expressions.
func (sc *scope) groupBound(e sql.Expr) sql.Expr {
	c, ok := e.(*sql.Call)
	if !ok || sc.groupWindow == nil || len(c.Args) == 0 {
		return nil
	}
	kind, which, _ := strings.Cut(c.Name, "_")
	if kind != sc.groupWindow.Name || groupBounds[which] == "" || !slices.EqualFunc(c.Args[1:], sc.groupWindow.Args[1:], sql.Equal) {
		return nil
	}
	return sql.Reference(sql.NameAt(c, groupBounds[which]))
}
