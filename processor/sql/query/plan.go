package query

import (
	"math"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// plan is a translated query.
type plan struct {
	items    []item
	where    *term     // nil without
	grouping *grouping // nil without
	having   *term     // nil without
	// values are the items, then what only ORDER BY needs. They read the rows of groups if there is a grouping, else the relation's.
	values        []*term
	order         []sortKey
	offset, limit int64
}

// noLimit is the limit of a query without one.
const noLimit = math.MaxInt64

// planner translates a query, either to describe it or to run it.
type planner struct {
	*Query
	meter    *pace.Meter             // translating a large query takes seconds, and so may one row
	fields   map[string]expr.Binding // by their names in translations
	literals int                     // bytes of constants that were translated

	running bool
	session Session
	args    []crdt.Value
	written int          // bytes of args in translations
	checker expr.Checker // one for all terms, which so share its limits

	// While the query is described, by the place of a parameter:
	texts   map[sql.Pos]bool // it is a text
	refused map[sql.Pos]int  // how many of its stand-ins did not fit
}

func (p *planner) plan() (_ *plan, err error) {
	defer p.meter.Stop()
	s, out := p.sel, &plan{}
	p.fields = map[string]expr.Binding{}
	out.items, err = p.items()
	if err != nil {
		return nil, err
	}
	out.where, err = p.condition(s.Where, p.rows, "WHERE")
	if err != nil {
		return nil, err
	}
	out.grouping, err = p.group(out.items)
	if err != nil {
		return nil, err
	}
	scope := p.rows
	if out.grouping != nil {
		scope = out.grouping.scope
	}
	for _, it := range out.items {
		t, err := p.result(it.expr, scope)
		if err != nil {
			return nil, err
		}
		out.values = append(out.values, t)
	}
	out.having, err = p.condition(s.Having, scope, "HAVING")
	if err != nil {
		return nil, err
	}
	for _, o := range s.OrderBy {
		i, err := p.sortBy(out, o.Expr, scope)
		if err != nil {
			return nil, err
		}
		out.order = append(out.order, sortKey{i, o.Descending, o.NullsFirst, out.values[i].Type.Micros})
	}
	out.offset, err = p.count(s.Offset, "OFFSET", negativeOffset, 0)
	if err != nil {
		return nil, err
	}
	out.limit, err = p.count(s.Limit, "LIMIT", negativeLimit, noLimit)
	return out, err
}

// rows is the scope of the relation's rows.
func (p *planner) rows(e sql.Expr, want scalar.Type) (scalar.Expr, bool, error) {
	c, ok := e.(*sql.Column)
	if !ok {
		return p.constants(e, want)
	}
	i, err := p.column(c)
	if err != nil {
		return scalar.Expr{}, true, err
	}
	return p.field(ofRelation, i, p.relation.Columns[i].Type), true, nil
}

// result translates an expression that may be of any type. One that has none is a text.
func (p *planner) result(e sql.Expr, s scalar.Scope) (*term, error) {
	t, err := p.term(e, scalar.Type{}, s)
	if err == nil && t.Type.Kind == scalar.Unknown {
		t.Type = textType
	}
	return t, err
}

func (p *planner) condition(e sql.Expr, s scalar.Scope, clause string) (*term, error) {
	if e == nil {
		return nil, nil
	}
	return p.typed(e, boolType, s, "the condition of "+clause)
}

// count returns the number of LIMIT or OFFSET. Null is as if the clause were left out.
func (p *planner) count(e sql.Expr, clause string, negative sql.Code, without int64) (int64, error) {
	if e == nil {
		return without, nil
	}
	// The cast rounds a fraction, and gives a parameter its type.
	v, err := p.evaluate(&sql.Cast{Pos: e.Place(), X: e, To: sql.Type{Pos: e.Place(), Name: "bigint"}}, intType, clause)
	switch {
	case err != nil || v.IsNull():
		return without, err
	case v.Int() < 0:
		return 0, sql.Errorf(e, negative, "", "%s must not be negative", clause)
	}
	return v.Int(), nil
}

// sortBy returns the index of an entry of ORDER BY among the plan's values, and adds it if it is none of them.
func (p *planner) sortBy(out *plan, e sql.Expr, s scalar.Scope) (int, error) {
	if i, err := p.itemOf(out.items, e, "ORDER BY"); i >= 0 || err != nil {
		return i, err
	}
	t, err := p.result(e, s)
	if err != nil {
		return 0, err
	}
	if i := slices.IndexFunc(out.values, func(v *term) bool { return v.Equal(t.Expr) }); i >= 0 {
		return i, nil
	}
	if p.sel.Distinct {
		return 0, sql.Errorf(e, wrongReference, "", "with DISTINCT, ORDER BY takes only what is in the select list")
	}
	out.values = append(out.values, t)
	return len(out.values) - 1, nil
}

// itemOf returns the index of the item that an expression names by its position or its name, or -1.
func (p *planner) itemOf(items []item, e sql.Expr, clause string) (int, error) {
	if l, ok := e.(*sql.Literal); ok {
		n, err := strconv.Atoi(l.Text)
		if l.Kind != sql.Number || err != nil {
			return -1, sql.Errorf(e, sql.Syntax, "a column, an expression, or a position in the select list", "%s has a constant", clause)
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
func (p *planner) same(a, b sql.Expr) bool {
	return sql.Equal(a, b) || is[*sql.Column](a) && is[*sql.Column](b) && p.nameOf(a) == p.nameOf(b)
}

func is[T sql.Expr](e sql.Expr) bool {
	_, ok := e.(T)
	return ok
}

// has reports whether any part of an expression matches.
func has(e sql.Expr, match func(sql.Expr) bool) (found bool) {
	sql.Walk(e, func(part sql.Expr) bool {
		found = found || match(part)
		return !found
	})
	return found
}
