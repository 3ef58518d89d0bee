package query

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// aggregation is one call of an aggregate.
type aggregation struct {
	scalar.Aggregate
	at sql.Node

	// These are set only for a run.
	op     crdt.Op
	param  aggregate.Param
	args   []*term // as the op takes them: nothing, a value, or what ranks and what is kept
	filter *term   // nil without
}

// aggregate returns the field that holds the result of a call.
func (g *grouping) aggregate(c *sql.Call) (scalar.Expr, error) {
	if !g.standsAlone(c) { // a column keeps the type that clients know
		if x, ok, err := scalar.Newest.ExactMean(c, g.rows, g.scope); ok {
			return x, err
		}
	}
	call, err := scalar.TranslateAggregate(c, g.rows)
	if err != nil {
		return scalar.Expr{}, err
	}
	x, err := g.add(c, call)
	if err != nil || call.Name != "quantile" {
		return x, err
	}
	minimum, maximum := scalar.Extremes(c)
	least, err := g.aggregate(minimum)
	if err != nil {
		return x, err
	}
	most, err := g.aggregate(maximum)
	return scalar.Clamp(x, least, most), err
}

// standsAlone reports whether an expression is a whole entry of the select list or of ORDER BY.
func (g *grouping) standsAlone(e sql.Expr) bool {
	return slices.ContainsFunc(g.sel.Items, func(it sql.Item) bool { return it.Expr == e }) ||
		slices.ContainsFunc(g.sel.OrderBy, func(o sql.Order) bool { return o.Expr == e })
}

// add adds an aggregate unless the query has it already, and returns its field.
func (g *grouping) add(c *sql.Call, call scalar.Aggregate) (_ scalar.Expr, err error) {
	if call.Name == "sum" && call.Type.Kind == scalar.Int { // as in PostgreSQL, so that it can't overflow
		call.Type = scalar.Type{Kind: scalar.Decimal}
	}
	i := slices.IndexFunc(g.aggregates, func(a *aggregation) bool { return a.Call().Equal(call.Call()) && a.Where.Equal(call.Where) })
	if i >= 0 {
		return g.field(ofGroup, len(g.keys)+i, call.Type), nil
	}
	if len(g.aggregates) == crdt.MaxColumns {
		return scalar.Expr{}, sql.Errorf(c, sql.TooComplex, "", "the query has more than %d aggregates", crdt.MaxColumns)
	}
	a := &aggregation{Aggregate: call, at: c}
	g.aggregates = append(g.aggregates, a)
	if g.running {
		err = a.compile(g.planner)
	}
	return g.field(ofGroup, len(g.keys)+len(g.aggregates)-1, call.Type), err
}

func (a *aggregation) compile(p *planner) (err error) {
	if !a.Where.IsZero() {
		a.filter, err = p.compile(a.Where.As(boolType), a.at)
		if err != nil {
			return err
		}
	}
	args := make([]*term, len(a.Args))
	for i, x := range a.Args {
		if args[i], err = p.compile(x, a.at); err != nil {
			return err
		}
	}
	a.op = crdt.OpRecords
	if len(args) == 0 {
		return nil
	}
	a.op, _ = crdt.ParseOp(a.Name)
	switch spec := a.op.Spec(); {
	case spec.Takes != aggregate.Ranked:
		a.args = args[:1]
	case spec.Parameter == aggregate.NoParameter: // argmax(by, x)
		a.args = args
	default: // topn(x, by, n)
		a.args = []*term{args[1], args[0]}
	}
	return a.setParam(args[len(a.args):])
}

// setParam reads the constants that follow the values in the call.
func (a *aggregation) setParam(terms []*term) error {
	if len(terms) == 0 {
		return nil
	}
	if slices.ContainsFunc(terms, func(t *term) bool { return expr.Tree(t.program).Fields() != nil }) {
		return sql.Errorf(a.at, sql.WrongValue, "a constant or a parameter", "the last argument of %s reads a column", a.Name)
	}
	values := make([]crdt.Value, len(terms))
	if err := evalAll(values, terms, nil); err != nil {
		return err
	}
	n, ties := values[0], len(values) > 1
	switch {
	case a.op.Spec().Parameter == aggregate.Fraction:
		if n.Kind() != crdt.KindFloat || n.Float() < 0 || n.Float() > 1 {
			return sql.Errorf(a.at, sql.WrongValue, "0 to 1", "the fraction of %s is %s", a.Name, show(n))
		}
		a.param = aggregate.At(n.Float())
	case n.Kind() != crdt.KindInt || n.Int() < 1 || n.Int() > aggregate.MaxLength:
		return sql.Errorf(a.at, sql.WrongValue, fmt.Sprint("1 to ", aggregate.MaxLength), "the length of %s is %s", a.Name, show(n))
	case ties && values[1].Text() != "ties":
		return sql.Errorf(a.at, sql.WrongValue, "'ties'", "the last argument of %s is %s", a.Name, show(values[1]))
	default:
		a.param = aggregate.Keep(int(n.Int()), ties)
	}
	return nil
}

// add adds a row to a column of a cell, and returns the bytes of its value.
func (a *aggregation) add(cell *crdt.Cell, col int, row []crdt.Value, at crdt.Order) (int, error) {
	if ok, err := a.filter.holds(row); !ok {
		return 0, err
	}
	var args [2]crdt.Value
	if err := evalAll(args[:], a.args, row); err != nil {
		return 0, err
	}
	v := args[0]
	if !v.IsNull() && a.op.Spec().Takes.Ranks() {
		v = crdt.ListOf(args[:len(a.args)]...)
	}
	v, err := crdt.Check(a.op, v)
	if err != nil {
		return 0, sql.Errorf(a.at, badData, "", "%v", err)
	}
	cell.Add(col, v, at)
	return len(v.Text()), nil
}
