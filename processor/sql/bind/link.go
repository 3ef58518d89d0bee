package bind

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// link is what ties a subquery to the query around it. The subquery is bound without the conditions that name both, and selects what those
// need of it. It is then a relation like any other, and they are the ON of a join with it.
type link struct {
	sql.Pos
	outer    *operand
	on       []sql.Expr        // over the names of the outer query, and over standIns
	keys     []sql.Expr        // what on reads of the subquery
	standIns []*logical.Column // one for each key, until the subquery has its columns
	loose    sql.Expr          // a condition over both that is no equality, or nil
	ordered  bool              // the subquery has ORDER BY
	firstBy  *sql.Order        // as the function gives it
	isValue  bool              // EXISTS or IN is a value, so each outer row may have one partner
	seeks    bool              // on has logical.NearestOf
	hasViews bool              // its WITH may hide what the outer query reads
	nullable []int             // the positions in on of the comparisons of IN that may be null, where that matters
}

// countKeys returns the number of keys. l may be nil.
func (l *link) countKeys() int {
	if l == nil {
		return 0
	}
	return len(l.keys)
}

// key has the subquery select an expression for the join, and returns what stands for it there.
func (l *link) key(e sql.Expr) sql.Expr {
	l.keys, l.standIns = append(l.keys, e), append(l.standIns, new(logical.Column))
	return l.standIns[len(l.keys)-1].At(e)
}

// sides returns the tests for a name of the subquery, whose relations are inner, and for one of the query around it.
func (l *link) sides(inner namespace) (isInner, isOuter func(sql.Expr) bool) {
	isInner = func(e sql.Expr) bool { return inner.having(e) != nil }
	return isInner, func(e sql.Expr) bool { return !isInner(e) && l.outer.names.having(e) != nil }
}

// tie takes the conditions of a WHERE that name the outer query, and returns the others.
func (l *link) tie(where sql.Expr, inner namespace) (own, tied []sql.Expr) {
	isInner, isOuter := l.sides(inner)
	own, tied = lists.Partition(sql.Conjuncts(where), func(e sql.Expr) bool { return sql.HasPart(e, isOuter) })
	for _, e := range tied {
		x, y, ok := sql.Equality(e)
		if sql.HasPart(y, isOuter) {
			x, y = y, x
		}
		if ok && !sql.HasPart(x, isInner) && sql.HasPart(y, isInner) && !sql.HasPart(y, isOuter) {
			l.on = append(l.on, &sql.Binary{Pos: e.Place(), Op: "=", X: x, Y: l.key(y)})
			continue
		}
		l.on = append(l.on, sql.Rewrite(e, func(part sql.Expr) sql.Expr {
			if !isInner(part) {
				return nil
			}
			l.loose = e
			return l.key(part)
		}))
	}
	return own, tied
}

// detach returns the subquery without its conditions on the outer query. inner has its own relations, whose names come first.
// seek may be nil.
func (l *link) detach(q *sql.Select, inner namespace, seek *seek) *sql.Select {
	alone := *q
	own, tied := l.tie(seek.without(q.Where), inner)
	if tied == nil && seek == nil && l.ordered {
		return q
	}
	if tied != nil && q.SelectsOver() {
		refuse(tied[0], "OVER in a view that the subquery reads", "a subquery with OVER can't name the query around it")
	}
	if seek != nil {
		l.seek(seek)
	}
	alone.Where = sql.Conjunction(own)
	return l.selectKeys(&alone, l.keys)
}

// selectKeys adds the link's keys to the items of a query, and to its groups.
func (l *link) selectKeys(q *sql.Select, keys []sql.Expr) *sql.Select {
	with := *q
	with.Items = slices.Concat(q.Items, lists.Map(keys, func(e sql.Expr) sql.Item { return sql.Item{Expr: e} }))
	if groups(q) {
		with.GroupBy = slices.Concat(q.GroupBy, keys)
		l.requireEqualities()
	}
	return &with
}

// requireEqualities checks that the subquery can be grouped by its keys.
func (l *link) requireEqualities() {
	if l.loose != nil {
		refuse(l.loose, "an equality; or EXISTS without aggregates, as a condition of its own in WHERE",
			"this subquery can't be tied to the query around it by such a condition")
	}
}

// reaches reports whether a subquery reads nothing but a further one, whose WHERE names a relation of the outer query.
func (l *link) reaches(f *sql.From) bool {
	return f.Query != nil && f.Window == nil && f.AsOf == nil && f.Query.Compound == nil && l.outer.isNamedIn(f.Query)
}

// isNamedIn reports whether the WHERE of a subquery, or of one of its branches, names a relation of the operand.
func (o *operand) isNamedIn(q *sql.Select) bool {
	if c := q.Compound; c != nil {
		return o.isNamedIn(c.Left) || o.isNamedIn(c.Right)
	}
	return sql.HasPart(q.Where, func(e sql.Expr) bool {
		name, ok := e.(*sql.Column)
		return ok && len(name.Path) > 1 && !hasAlias(q.From, name.Path[0]) &&
			slices.ContainsFunc(o.names.having(e), func(r *relation) bool { return slices.Contains(r.names, name.Path[0].Text) })
	})
}

// tiedFrom is gather and detach for such a subquery. The further one gets the link, and this one hands on its keys.
func (b *binder) tiedFrom(q *sql.Select, env environment, l *link) (*operand, *sql.Select) {
	if q.SelectsOver() {
		refuse(q, "OVER in a view that the subquery reads", "a subquery with OVER can't name the query around it")
	}
	f := q.From
	l.hasViews = l.hasViews || f.Query.With != nil
	l.isValue = l.isValue || l.ordered || groups(q) // each of them needs one partition for an outer row
	l.ordered, l.firstBy = false, nil
	rows := b.nested(f.Query, env, l)
	r := &relation{names: []string{f.As.Text}}
	b.view(r, &logical.View{Pos: f.Name.Pos, Alias: f.As.Text, Query: rows})
	own := len(r.items) - len(l.keys)
	keys := sql.Expressions(r.items[own:])
	r.items = r.items[:own]
	r.rename(f.Columns)
	if l.seeks { // an outer row meets the rows of one value
		l.loose = nil
	}
	return &operand{binder: b, env: env, from: f, names: namespace{r}, node: r.node}, l.selectKeys(q, keys)
}

func hasAlias(from *sql.From, alias sql.Name) bool {
	return slices.ContainsFunc(from.Relations(), func(f *sql.From) bool { return cmp.Or(f.As.Text, f.Name.Text) == alias.Text })
}
