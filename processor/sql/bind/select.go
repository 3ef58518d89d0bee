package bind

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// query returns the plan of a query, which has a column for each of its items. l is as for nested, and the link's keys come last.
func (b *binder) query(q *sql.Select, env environment, l *link) logical.Node {
	if q.With != nil && b.inQuery() {
		return b.withQueries(q, env)
	}
	env = b.with(q.With, env)
	switch sorted := isSorted(q); {
	case q.Match != nil:
		return b.matches(q.From, q.Match, env)
	case q.Compound != nil && !sorted:
		return b.compound(q.Compound, env)
	case q.Values != nil && !sorted && b.inQuery():
		return b.values(q, env)
	case b.inQuery():
		return b.selectAsWritten(q, env)
	case sorted:
		return b.ordered(q, env, l)
	}
	return b.selection(q, env, l)
}

// selection returns the plan of one SELECT, up to its HAVING.
func (b *binder) selection(q *sql.Select, env environment, l *link) logical.Node {
	refuseClauses(q)
	q = unnestAfterFrom(groupsFirst(q))
	defer func(ofReader []*sql.Column) { b.sharedBounds = ofReader }(b.sharedBounds)
	b.sharedBounds = nil

	var o *operand
	tied := l != nil && l.reaches(q.From)
	if tied {
		o, q = b.tiedFrom(q, env, l)
	} else {
		o = b.gather(q.From, q.Where, env)
		if byOver := o.sessionsByOver(q); byOver != nil {
			return b.selection(byOver, env, l)
		}
	}
	if l != nil && !tied {
		seek := l.seekOf(q, o.names)
		if over := l.overDomain(q, o.names, seek); over != nil {
			return b.selection(over, env, l)
		}
		q = l.detach(q, o.names, seek)
	}

	direct, nested := lists.Partition(sql.Conjuncts(q.Where), func(e sql.Expr) bool { return sql.HasPart(e, isSubquery) })
	where := q.Where
	if nested != nil {
		where = sql.Conjunction(direct)
	}
	o.where(where)
	joined := o.node
	o.query = &sql.Select{From: q.From, Where: sql.Conjunction(slices.DeleteFunc(direct, readsClock))}
	for _, e := range nested {
		o.whereSubqueries(e)
	}
	rows := o.selectFrom(o.withSubqueriesJoined(q))
	b.checkSharedBounds(joined)
	return rows
}

func refuseClauses(q *sql.Select) {
	switch {
	case q.From == nil:
		fail(sql.Errorf(q, sql.Syntax, "FROM and the name of a source", "a query without FROM is not supported in a job"))
	case joinsGroups(q) && q.SelectsOver():
		refuse(q, "the aggregates in a view, and OVER in a query of it", "OVER beside both aggregates and a subquery is not supported")
	case q.Distinct && (groups(q) || q.SelectsOver()): // package rewrite has left it beside HAVING alone
		refuse(q, "SELECT DISTINCT from a subquery that has them", "DISTINCT beside aggregates or OVER is not supported here")
	}
}

// groups reports whether a SELECT has GROUP BY, HAVING or an aggregate.
func groups(q *sql.Select) bool {
	all := sql.Expressions(q.Items)
	sql.Walk(sql.Conjunction(all), func(e sql.Expr) bool {
		if sql.HasOver(e) {
			over := e.(*sql.Call).Over
			all = slices.Concat(all, over.PartitionBy, lists.Map(over.OrderBy, func(o sql.Order) sql.Expr { return o.Expr }))
		}
		return true
	})
	return q.GroupBy != nil || q.Having != nil || slices.ContainsFunc(all, func(e sql.Expr) bool { return sql.HasPart(e, scalar.Aggregates) })
}

// selectFrom returns the plan of all that follows WHERE.
func (o *operand) selectFrom(q *sql.Select) logical.Node {
	sc := o.scope()
	list := &selectList{scope: sc, query: q, grouped: q.Distinct || groups(q), overs: &overs{binder: o.binder}}
	items := list.bind()
	written := q.Items
	if slices.ContainsFunc(q.GroupBy, isPosition) {
		written = o.withoutStars(written)
	}
	keys := lists.Map(q.GroupBy, func(e sql.Expr) sql.Expr { return sc.record(o.selected(e, written)) })
	having := list.aliasing(len(q.Items)).expr(q.Having)
	// rowsOf returns the rows, or their groups, with some items.
	rowsOf := func(items []logical.Item) logical.Node {
		if !list.grouped {
			return &logical.Project{Pos: q.Pos, Input: o.node, Items: items}
		}
		if q.Distinct {
			keys = lists.Map(items, func(item logical.Item) sql.Expr { return item.Expr })
		}
		return &logical.Aggregate{Pos: q.Pos, Input: o.node, Keys: keys, Items: items, Having: having, Distinct: q.Distinct}
	}
	if list.overs.nodes == nil {
		return rowsOf(items)
	}
	return list.overs.over(q, items, rowsOf)
}

// withoutStars returns some items with the columns of each * in its place, as positions count them.
func (o *operand) withoutStars(written []sql.Item) (items []sql.Item) {
	for _, item := range written {
		if star, ok := item.Expr.(*sql.Star); ok {
			items = append(items, o.names.all(star)...)
		} else {
			items = append(items, item)
		}
	}
	return items
}

func isPosition(key sql.Expr) bool {
	_, ok := sql.WholeNumber(key)
	return ok
}

// selected returns the item of a SELECT that GROUP BY names by its position or alias, or else the expression itself.
func (o *operand) selected(e sql.Expr, items []sql.Item) sql.Expr {
	if l, ok := e.(*sql.Literal); ok && l.Kind == sql.Number {
		n, err := strconv.Atoi(l.Text)
		if err != nil || n < 1 || n > len(items) {
			fail(sql.NoPosition(l, "GROUP BY", len(items)))
		}
		return items[n-1].Expr
	}
	if name, ok := e.(*sql.Column); ok && len(name.Path) == 1 && (o.names.lookUp(name) == nil || name.Path[0].Text == logical.WindowTime) {
		if item, ok := lists.Find(items, func(item sql.Item) bool { return item.As.Text == name.Path[0].Text }); ok {
			return item.Expr
		}
	}
	return e
}

// selectList binds the items of a SELECT. Beside aggregates, an item and HAVING may name other items.
type selectList struct {
	*scope
	query   *sql.Select
	grouped bool
	overs   *overs
	done    map[int]sql.Expr // nil for an item that is being bound
}

// bind returns the items, with those that each * stands for.
func (s *selectList) bind() (items []logical.Item) {
	s.done = map[int]sql.Expr{}
	for i, item := range s.query.Items {
		s.checkWidth(items)
		if star, ok := item.Expr.(*sql.Star); ok {
			for _, item := range s.names.all(star) {
				s.count(item.Expr)
				items = append(items, s.newItem(item.As, item.Expr))
			}
			continue
		}
		e, name, weak := s.item(i), item.As, ""
		if name.Text == "" && s.inQuery() {
			name = sql.NameAt(item.Expr, s.resultName(item.Expr))
		} else if name.Text == "" {
			text, isWeak := s.names.itemName(item.Expr)
			name = sql.Name{Pos: item.Expr.Place(), Text: text}
			if isWeak {
				name.Text, weak = "", text
			}
		}
		own := s.newItem(name, e)
		if weak != "" {
			s.weak[own.Column] = &weakName{text: weak, columns: []*logical.Column{own.Column}}
		}
		items = append(items, own)
	}
	s.checkWidth(items)
	return items
}

func (s *selectList) checkWidth(items []logical.Item) {
	if s.inQuery() && len(items) > MaxSelected {
		fail(sql.Errorf(items[MaxSelected].Expr, sql.TooComplex, "", "the select list has more than %d columns", MaxSelected))
	}
}

// item returns the bound expression of an item, or nil if that is being bound.
func (s *selectList) item(i int) sql.Expr {
	if _, begun := s.done[i]; !begun {
		s.done[i] = nil
		sc := s.aliasing(i)
		sc.overs = s.overs
		s.overs.ranks = i == rankingIn(s.query)
		s.done[i] = sc.expr(s.query.Items[i].Expr)
	}
	return s.done[i]
}

// aliasing returns the scope in which a name may be that of an item. A query can use only the aliases of some first items.
func (s *selectList) aliasing(first int) *scope {
	sc := *s.scope
	if s.inQuery() {
		sc.alias = func(name *sql.Column) sql.Expr { return s.aliased(name, first) }
		return &sc
	}
	if !s.grouped {
		return &sc
	}
	sc.alias = func(name *sql.Column) sql.Expr {
		for i, item := range s.query.Items {
			if nameOf(item) == sql.Dotted(name.Path) && !sql.HasPart(item.Expr, sql.HasOver) && s.item(i) != nil {
				return s.item(i)
			}
		}
		return nil
	}
	return &sc
}
