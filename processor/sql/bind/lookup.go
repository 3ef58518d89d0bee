package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// FOR SYSTEM_TIME needs earlier versions of rows, and only a table has those. But a join of tables at some time is the join of their
// versions at that time. So a lookup in a view of such a join becomes one lookup after another:
//
//	events JOIN (cards JOIN accounts ON c) AS OF t ON k   →   events JOIN cards AS OF t ON k JOIN accounts AS OF t ON c

// lookups makes that chain.
type lookups struct {
	*binder
	at   sql.Pos
	time sql.Expr
	rows logical.Node // the events, with all that is looked up so far
}

// chainLookups returns a join as such a chain if it looks up a view of a join, and else as it is.
func (b *binder) chainLookups(j *logical.Join) logical.Node {
	view, ok := j.Sides[1].(*logical.View)
	if !ok || j.LookedUp() != 1 || (j.Type != logical.Inner && j.Type != logical.Left) || !joinsTables(view) {
		return j
	}
	l := &lookups{binder: b, at: j.Pos, time: j.AsOf[1], rows: j.Sides[0]}
	values, found := l.lookUp(view.Query, substitute(j.On, view.Own, refsTo(j, view.Query.Columns())), j.Type == logical.Inner)
	own := &logical.Project{Pos: j.Pos, Input: l.rows, Extends: true}
	for i, c := range view.Own {
		own.Items = append(own.Items, logical.Item{Column: c, Expr: onlyIf(found, values[i])})
	}
	return own
}

// joinsTables reports whether the rows of a node are those of an inner or left join, and no view on the way declares other columns.
func joinsTables(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Join:
		return n.LookedUp() < 0 && !n.OfValue && (n.Type == logical.Inner || n.Type == logical.Left)
	case *logical.View:
		return (n.Declaration == nil || (n.Declaration.Columns == nil && n.Declaration.Key == nil)) && n.Bounds == nil && joinsTables(n.Query)
	case *logical.Filter, *logical.Project:
		return !logical.ReadsClock(logical.AllExprs(n)...) && joinsTables(logical.Inputs(n)[0])
	}
	return false
}

// lookUp adds the version of a node's row for which a condition is true. It returns the values of the node's columns, which count only
// where found is true. With inner, events without such a row are dropped, and found is nil.
func (l *lookups) lookUp(n logical.Node, on sql.Expr, inner bool) (values []sql.Expr, found sql.Expr) {
	if !joinsTables(n) {
		return l.lookUpTable(n, on, inner)
	}
	switch n := n.(type) {
	case *logical.Filter:
		return l.lookUp(n.Input, sql.And(on, n.Where), inner)
	case *logical.Join:
		return l.lookUpPair(n, on, inner)
	}
	input, computed := logical.Inputs(n)[0], logical.Sources([]logical.Node{n})
	own := lists.Map(n.Columns(), func(c *logical.Column) sql.Expr { return append(computed[c], c.At(l.at))[0] })
	on = substitute(on, n.Columns(), own)
	l.count(on)
	below, found := l.lookUp(input, on, inner)
	for _, e := range own {
		values = append(values, substitute(e, input.Columns(), below))
		l.count(values[len(values)-1])
	}
	return values, found
}

// lookUpTable is lookUp for what has versions of its own. Its stage reports a node that has none.
func (l *lookups) lookUpTable(n logical.Node, on sql.Expr, inner bool) (values []sql.Expr, found sql.Expr) {
	l.countJoin(l.at)
	for filter, ok := n.(*logical.Filter); ok; filter, ok = n.(*logical.Filter) { // a version that fails it hides the earlier ones
		n, on = filter.Input, sql.And(on, filter.Where)
	}
	// Other readers of the view have the node's own columns.
	version := &logical.View{Pos: l.at, Query: &logical.Project{Pos: l.at, Input: n, Items: l.copies(l.at, n.Columns())}}
	if scan, ok := n.(*logical.Scan); ok {
		version.Alias = scan.Alias
	}
	for _, item := range l.copies(l.at, version.Query.Columns()) {
		item.Constant, version.Own = nil, append(version.Own, item.Column)
	}
	values = refsTo(l.at, version.Own)
	j := &logical.Join{Pos: l.at, Type: logical.Inner, Sides: [2]logical.Node{l.rows, version}, On: substitute(on, n.Columns(), values), AsOf: [2]sql.Expr{nil, l.time}}
	l.rows = j
	if inner {
		return values, nil
	}
	j.Type, found = logical.Left, sql.True(l.at)
	if key := l.known.Matching(j).Equalities; key != nil { // without any its stage is rejected
		found = sql.IsNotNull(key[0][1])
	}
	return values, found
}

// lookUpPair is lookUp for a join. It begins with the side whose row the condition names.
func (l *lookups) lookUpPair(j *logical.Join, on sql.Expr, inner bool) (values []sql.Expr, found sql.Expr) {
	without := func(side int) (own, others []sql.Expr) {
		columns := j.Sides[side].Columns()
		return lists.Partition(sql.Conjuncts(on), func(e sql.Expr) bool {
			return slices.ContainsFunc(logical.ColumnsIn(e), func(c *logical.Column) bool { return slices.Contains(columns, c) })
		})
	}
	first := 0
	own, others := without(1)
	if j.Type == logical.Inner && !slices.ContainsFunc(own, func(e sql.Expr) bool { _, _, ok := sql.Equality(e); return ok }) {
		first = 1
		own, others = without(0)
	}
	var sides [2][]sql.Expr
	sides[first], found = l.lookUp(j.Sides[first], sql.Conjunction(own), inner)
	known := func(e sql.Expr) sql.Expr { return substitute(e, j.Sides[first].Columns(), sides[first]) }
	if j.Type == logical.Inner {
		var partner sql.Expr
		sides[1-first], partner = l.lookUp(j.Sides[1-first], known(sql.And(j.On, sql.Conjunction(others))), inner)
		return slices.Concat(sides[:]...), sql.And(found, partner)
	}
	second, partner := l.lookUp(j.Sides[1], known(j.On), false)
	values = slices.Concat(sides[0], lists.Map(second, func(e sql.Expr) sql.Expr { return onlyIf(partner, e) }))
	rest := substitute(sql.Conjunction(others), j.Columns(), values)
	if inner && rest != nil {
		l.rows, rest = &logical.Filter{Pos: l.at, Input: l.rows, Where: rest}, nil
	}
	return values, sql.And(found, rest)
}

// substitute returns an expression with values in place of some columns.
func substitute(whole sql.Expr, columns []*logical.Column, values []sql.Expr) sql.Expr {
	return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		switch i := slices.Index(columns, logical.ColumnOf(e)); {
		case i < 0:
			return nil
		case logical.IsColumn(values[i]):
			return logical.ColumnOf(values[i]).At(e)
		default:
			return values[i]
		}
	})
}

func refsTo(at sql.Node, columns []*logical.Column) []sql.Expr {
	return lists.Map(columns, func(c *logical.Column) sql.Expr { return c.At(at) })
}

// onlyIf returns a value that is null unless a condition is true. That may be nil.
func onlyIf(condition, value sql.Expr) sql.Expr {
	if condition == nil {
		return value
	}
	return &sql.Case{Pos: value.Place(), When: []sql.Expr{condition}, Then: []sql.Expr{value}}
}
