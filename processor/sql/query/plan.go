package query

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/processor/sql"
)

// selection is a translated SELECT.
type selection struct {
	*sql.Select
	scope   // of the select list
	from    *node
	where   []*condition
	having  *term // nil without
	qualify *term // the same
	list    []item
	// values are the items, then what only ORDER BY and DISTINCT ON need. They read the rows of groups if there are any, else the level's.
	values        []*term
	order         ordering
	distinctOn    []int // indexes of values
	offset, limit *term // nil without

	// These are made for the first run.
	gate     []*condition // the part of WHERE that reads no row
	producer producer
}

// query translates a query of any form.
func (p *planner) query(s *sql.Select, around surroundings) (*table, error) {
	p.selects++
	if p.selects > maxSelects {
		return nil, sql.Errorf(s, sql.TooComplex, "", "the query has more than %d SELECTs", maxSelects)
	}
	if s.With != nil {
		return p.withQueries(s, around)
	}
	l := p.level(around)
	if s.Compound == nil && s.Values == nil {
		s, err := l.withWindowAfterFrom(s)
		if err != nil {
			return nil, err
		}
		l.written = s
		from, err := l.fromClause(s.From)
		if err != nil {
			return nil, err
		}
		return l.selection(s, from)
	}
	body := func() (*table, error) {
		if s.Values != nil {
			return p.level(around).valuesList(s)
		}
		return p.compound(s.Compound, around)
	}
	if s.OrderBy == nil && !s.Limited() {
		return body()
	}
	all := sql.AllOf(s)
	from, err := l.leaf(all.From, body)
	if err != nil {
		return nil, err
	}
	return l.selection(&sql.Select{Pos: s.Pos, Items: all.Items, OrderBy: s.OrderBy, Limit: s.Limit, Offset: s.Offset, WithTies: s.WithTies}, from)
}

func (l *level) selection(s *sql.Select, from *node) (*table, error) {
	l.visible = from.names
	p := &selection{Select: s, scope: l.rows(), from: from}
	for _, clause := range []func() error{p.planRows, p.planValues, p.planOrder, p.planLimits} {
		if err := clause(); err != nil {
			return nil, err
		}
	}
	t := &table{run: p.run, untyped: map[int]sql.Expr{}}
	t.mixes = p.groups != nil || p.windows.calls != nil || p.sets.calls != nil
	for i, it := range p.list {
		t.columns = append(t.columns, Column{it.name, p.values[i].Type})
		if isUntyped(it.expr) {
			t.untyped[i] = it.expr
		}
	}
	t.inFrom = p.withBounds(t)
	return t, nil
}

func (p *selection) planRows() (err error) {
	p.list, err = p.items(p.Select)
	if err != nil {
		return err
	}
	p.where, err = p.conditions(p.Where, "WHERE")
	if err != nil {
		return err
	}
	p.groups, err = p.group()
	return err
}

func (p *selection) planValues() (err error) {
	grouped := p.scope
	p.windows = &windowing{scope: grouped}
	p.sets = &expansion{scope: p.scope}
	p.values, err = each(p.list, func(it item) (*term, error) { return p.withAliases(it.before).result(it.expr) })
	if err == nil && p.Distinct {
		p.values, err = each(p.values, p.asKey)
	}
	if err != nil {
		return err
	}
	p.having, err = grouped.withAliases(p.Items).condition(p.Having, "HAVING")
	if err == nil && p.Qualify != nil {
		windowed := p.withAliases(p.Items)
		windowed.sets = nil
		p.qualify, err = windowed.condition(withItems(p.Qualify, p.Items), "QUALIFY")
	}
	return err
}

func (s scope) withAliases(items []sql.Item) scope {
	s.aliases = items
	return s
}

// withItems returns the condition of QUALIFY with the items that it names. An alias takes precedence over a column there, except in
// the arguments of aggregates and window functions.
func withItems(condition sql.Expr, items []sql.Item) sql.Expr {
	return sql.Rewrite(condition, func(e sql.Expr) sql.Expr {
		if c, ok := e.(*sql.Column); ok && aliased(c, items) >= 0 {
			return items[aliased(c, items)].Expr
		}
		if sql.HasOver(e) || isAggregate(e) {
			return e
		}
		return nil
	})
}

func (p *selection) planOrder() error {
	for _, e := range p.DistinctOn {
		i, err := p.valueOf(e, "DISTINCT ON")
		if err == nil {
			i, err = p.comparedFor(i)
		}
		if err != nil {
			return err
		}
		p.distinctOn = append(p.distinctOn, i)
	}
	unsorted := slices.Clone(p.distinctOn)
	for _, o := range p.OrderBy {
		i, err := p.valueOf(o.Expr, "ORDER BY")
		if err == nil {
			i, err = p.comparedFor(i)
		}
		if err != nil {
			return err
		}
		if len(unsorted) > 0 && !slices.Contains(p.distinctOn, i) {
			return sql.Errorf(o.Expr, wrongReference, "", "ORDER BY must begin with the expressions of DISTINCT ON")
		}
		unsorted = slices.DeleteFunc(unsorted, func(k int) bool { return k == i })
		p.order = append(p.order, keyOf(o, i, p.values[i]))
	}
	return nil
}

// comparedFor returns the index of the value that is compared in place of value i, and adds it if it is new.
func (p *selection) comparedFor(i int) (int, error) {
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

func (p *selection) planLimits() (err error) {
	if p.WithTies && p.order == nil {
		return sql.Errorf(p.Limit, sql.Syntax, "ORDER BY before it", "WITH TIES cannot be specified without ORDER BY clause")
	}
	p.offset, err = p.number(p.Offset)
	if err != nil {
		return err
	}
	p.limit, err = p.number(p.Limit)
	return err
}

// number translates a number of rows, and returns nil for nil. The cast rounds a fraction, and gives a parameter its type.
func (l *level) number(e sql.Expr) (*term, error) {
	if e == nil {
		return nil, nil
	}
	return l.constants().term(castTo("bigint", e), intType)
}

// valueOf returns the index of an entry of a clause among the values, and adds it if it is none of them.
func (p *selection) valueOf(e sql.Expr, clause string) (int, error) {
	i, err := p.itemOf(p.list, e, clause)
	var t *term
	if i >= 0 {
		t = p.values[i]
	} else if err == nil {
		t, err = p.result(e)
	}
	if err != nil {
		return 0, err
	}
	if i := slices.IndexFunc(p.values, func(v *term) bool { return v.Equal(t.Expr) && sortAlike(v.Type, t.Type) }); i >= 0 {
		return i, nil
	}
	if p.Distinct {
		return 0, sql.Errorf(e, wrongReference, "", "with DISTINCT, ORDER BY takes only what is in the select list")
	}
	p.values = append(p.values, t)
	return len(p.values) - 1, nil
}

// itemOf returns the index of the item that an expression names by its position or its name, or -1.
func (p *selection) itemOf(items []item, e sql.Expr, clause string) (int, error) {
	if l, ok := e.(*sql.Literal); ok {
		n, err := strconv.Atoi(l.Text)
		if l.Kind != sql.Number || err != nil {
			return -1, sql.Errorf(e, sql.Syntax, "a column, an expression, or a position in the select list", "non-integer constant in %s", clause)
		}
		if n < 1 || n > len(items) {
			return -1, sql.Errorf(e, wrongReference, "1 to "+strconv.Itoa(len(items)), "%s %d is not in the select list", clause, n)
		}
		return n - 1, nil
	}
	c, ok := e.(*sql.Column)
	if !ok || len(c.Path) > 1 {
		return -1, nil
	}
	found := -1
	for i, it := range items {
		switch {
		case it.name != c.Path[0].Text:
		case found < 0:
			found = i
		case !p.same(items[found].expr, it.expr):
			return -1, sql.Errorf(e, ambiguousColumn, "a position in the select list", "%s %s is ambiguous", clause, it.name)
		}
	}
	return found, nil
}

// same reports whether two items are one expression, or one column however it is written.
func (l *level) same(a, b sql.Expr) bool {
	return (sql.Equal(a, b) && !has(a, sql.HasOver)) || (l.slotOf(a) != nil && l.slotOf(a) == l.slotOf(b))
}
