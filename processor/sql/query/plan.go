package query

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// table translates a node of the plan. Its table has one column for each of the node's, in their order.
func (p *planner) table(n logical.Node, around surroundings) (*table, error) {
	switch n := n.(type) {
	case *logical.Project, *logical.Aggregate:
		return p.level(around).selection(n, nil)
	case *logical.Sort:
		return p.level(around).selection(n.Input, n)
	case *logical.Match:
		return p.level(around).matches(n)
	case *logical.Union:
		return p.compound(n, around)
	case *logical.Values:
		return p.level(around).valuesList(n.Rows)
	case *logical.Series:
		return p.level(around).tableFunction(n.From)
	case *logical.With:
		return p.withQueries(n, around)
	case *logical.Recursion:
		return p.recursion(n, around)
	}
	return nil, sql.Errorf(n, sql.Unsupported, "a materialized view that has it", "a query does not support this form")
}

// selection is a translated SELECT: a Project or an Aggregate, with the Sort above it and the Filter and the joins below.
type selection struct {
	scope               // of the items
	items    []sql.Expr // those that are shown
	from     *node
	where    []*condition
	having   *term // nil without
	qualify  *term // the same
	distinct bool
	// values are the items, then what only ORDER BY and DISTINCT ON need. They read the rows of groups if there are any, else the level's.
	values        []*term
	order         ordering
	distinctOn    []int // indexes of values
	offset, limit *term // nil without
	withTies      bool

	// These are made for the first run.
	gate     []*condition // the part of WHERE that reads no row
	producer producer
}

// clauses are those of a selection, as the plan has them.
type clauses struct {
	from    logical.Node
	where   sql.Expr           // nil without
	groups  *logical.Aggregate // the same
	qualify sql.Expr           // the same
	items   []logical.Item
}

func clausesOf(n logical.Node) (c clauses, distinct bool) {
	switch n := n.(type) {
	case *logical.Project:
		c = clauses{from: n.Input, qualify: n.Qualify, items: n.Items}
	case *logical.Aggregate:
		c, distinct = clauses{from: n.Input, qualify: n.Qualify, items: n.Items}, n.Distinct
		if !distinct {
			c.groups = n
		}
	}
	if f, ok := c.from.(*logical.Filter); ok {
		c.from, c.where = f.Input, f.Where
	}
	return c, distinct
}

// selection translates a Project or an Aggregate. sort may be nil.
func (l *level) selection(n logical.Node, sort *logical.Sort) (_ *table, err error) {
	l.selects++
	if l.selects > maxSelects {
		return nil, sql.Errorf(n, sql.TooComplex, "", "the query has more than %d SELECTs", maxSelects)
	}
	p := &selection{scope: l.rows()}
	l.clauses, p.distinct = clausesOf(n)
	p.items = lists.Map(l.clauses.items, func(item logical.Item) sql.Expr { return item.Expr })
	for _, clause := range []func() error{p.planRows, p.planValues} {
		if err := clause(); err != nil {
			return nil, err
		}
	}
	if sort != nil {
		p.items = p.items[:sort.Shown]
		if err := cmp.Or(p.planOrder(sort), p.planLimits(sort)); err != nil {
			return nil, err
		}
	}
	t := &table{run: p.run, untyped: map[int]sql.Expr{}}
	t.mixes = p.groups != nil || p.windows.calls != nil || p.sets.calls != nil
	for i, e := range p.items {
		t.columns = append(t.columns, Column{l.clauses.items[i].Name.Text, p.values[i].Type})
		if isUntyped(e) {
			t.untyped[i] = e
		}
	}
	t.inFrom = p.withBounds(t)
	return t, nil
}

func (p *selection) planRows() (err error) {
	p.from, err = p.fromClause(p.clauses.from)
	if err != nil {
		return err
	}
	p.where, err = p.conditions(p.clauses.where, "WHERE")
	if err != nil {
		return err
	}
	if p.clauses.groups != nil {
		p.groups, err = p.group(p.clauses.groups)
	}
	return err
}

func (p *selection) planValues() (err error) {
	grouped := p.scope
	p.windows = &windowing{scope: grouped}
	p.sets = &expansion{scope: p.scope}
	p.values, err = p.results(p.items)
	if err == nil && p.distinct {
		p.values, err = each(p.values, p.asKey)
	}
	if err == nil && p.clauses.groups != nil {
		p.having, err = grouped.condition(p.clauses.groups.Having, "HAVING")
	}
	if err == nil {
		windowed := p.scope
		windowed.sets = nil
		p.qualify, err = windowed.condition(p.clauses.qualify, "QUALIFY")
	}
	return err
}

func (p *selection) planOrder(sort *logical.Sort) (err error) {
	if sort.DistinctOn != nil {
		p.distinctOn, err = each(sort.DistinctOn, p.comparedFor)
	}
	if err != nil || sort.Order == nil {
		return err
	}
	p.order, err = each(sort.Order, func(o sql.Order) (sortKey, error) {
		i, err := p.comparedFor(o.Expr)
		return keyOf(o, i, p.values[i]), err
	})
	return err
}

// comparedFor returns the index of the value that is compared for the column of an item, and adds it if it is new.
func (p *selection) comparedFor(column sql.Expr) (int, error) {
	i := slices.IndexFunc(p.clauses.items, func(item logical.Item) bool { return item.Column == logical.ColumnOf(column) })
	t, err := p.ordered(p.values[i])
	if err != nil || t == p.values[i] {
		return i, err
	}
	if known := slices.IndexFunc(p.values, func(v *term) bool { return v.Equal(t.Expr) }); known >= 0 {
		return known, nil
	}
	p.values = append(p.values, t)
	return len(p.values) - 1, nil
}

func (p *selection) planLimits(sort *logical.Sort) (err error) {
	p.withTies = sort.Ties
	p.offset, err = p.number(sort.Offset)
	if err != nil {
		return err
	}
	p.limit, err = p.number(sort.Limit)
	return err
}

// number translates a number of rows, and returns nil for nil. The cast rounds a fraction, and gives a parameter its type.
func (l *level) number(e sql.Expr) (*term, error) {
	if e == nil {
		return nil, nil
	}
	return l.constants().term(castTo("bigint", e), intType)
}
