package query

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// aggregation is one call of an aggregate. Most are columns of cells, as in jobs. Others gather their rows, and finish them at the end.
type aggregation struct {
	at     *sql.Call
	id     string // equal for equal calls
	gives  sqltype.Type
	op     crdt.Op
	param  aggregate.Param
	args   []*term // as the op takes them: nothing, a value, or what ranks and what is kept
	filter *term   // nil without

	finish   finisher // nil unless it gathers
	kept     []*term  // args, then what they are sorted by
	order    ordering
	nulls    bool
	fraction *term // of a percentile
}

// aggregate translates a call of an aggregate over the rows of s. add returns where the result of an aggregation will be. A call that
// stands alone is a column, and keeps the type that clients know.
func (s scope) aggregate(c *sql.Call, alone bool, add func(*aggregation) (scalar.Expr, error)) (scalar.Expr, error) {
	if c.Name == "listagg" { // as jobs may call it
		renamed := *c
		renamed.Name = "string_agg"
		if len(c.Args) == 1 {
			renamed.Args = []sql.Expr{c.Args[0], &sql.Literal{Pos: c.Pos, Kind: sql.String, Text: ","}}
		}
		c = &renamed
	}
	// Some aggregates are expressions of others.
	parts := func(e sql.Expr, _ sqltype.Type) (scalar.Expr, bool, error) {
		if !isAggregate(e) {
			return scalar.Expr{}, false, nil
		}
		part := *e.(*sql.Call)
		part.Distinct = c.Distinct
		x, err := s.aggregate(&part, false, add)
		return x, true, err
	}
	plain := *c
	plain.Distinct = c.Distinct && (slices.Contains([]string{"count", "min", "max"}, c.Name) || scalar.IsRegression(c))
	plain.OrderBy = nil
	plain.Over = nil
	if other := scalar.OfIntervals(&plain, s.answer); other != nil {
		return s.reader.Translate(other, sqltype.Type{}, parts)
	}
	if other := scalar.Composed(&plain); other != nil && gatherers[c.Name].finish == nil {
		return s.reader.Translate(other, sqltype.Type{}, parts)
	}
	if !alone {
		if x, ok, err := scalar.ExactMean(&plain, s.answer, parts); ok {
			return x, err
		}
	}
	a, err := s.aggregation(c, plain)
	if err != nil {
		return scalar.Expr{}, err
	}
	x, err := add(a)
	if err != nil || a.op != crdt.OpQuantile {
		return x, err
	}
	minimum, maximum := scalar.Extremes(c)
	least, err := s.aggregate(minimum, false, add)
	if err != nil {
		return x, err
	}
	most, err := s.aggregate(maximum, false, add)
	return scalar.Clamp(x, least, most), err
}

// aggregation translates a call. plain is the same without what jobs lack.
func (s scope) aggregation(c *sql.Call, plain sql.Call) (a *aggregation, err error) {
	a = &aggregation{at: c}
	plain.Filter = nil
	if g, ok := gatherers[c.Name]; ok {
		err = s.gatherer(a, g)
	} else {
		err = s.ofCells(a, &plain)
	}
	if err != nil {
		return nil, err
	}
	order := c.OrderBy
	if c.Distinct && order == nil && len(c.Args) > 0 && a.finish != nil { // as in finish, but by the value and not its JSON
		order = []sql.Order{{Expr: c.Args[0]}}
	}
	by, err := s.sortedBy(sorted(order))
	if err != nil {
		return nil, err
	}
	a.kept = slices.Concat(a.args, by)
	for i, o := range order {
		a.order = append(a.order, keyOf(o, len(a.args)+i, by[i]))
		a.id += fmt.Sprint(" by ", by[i].String(), o.Descending, o.NullsFirst)
	}
	if a.finish == nil && (c.OrderBy != nil || c.Distinct != plain.Distinct) {
		a.finish = fold
	}
	a.id += fmt.Sprint(" distinct ", c.Distinct)
	a.filter, err = s.condition(c.Filter, "FILTER")
	if a.filter != nil {
		a.id += " where " + a.filter.String()
	}
	return a, err
}

// ofCells translates one of the aggregates of jobs.
func (s scope) ofCells(a *aggregation, c *sql.Call) error {
	call, err := s.reader.TranslateAggregate(c, s.answer)
	if err != nil {
		return err
	}
	a.id = call.Call().String()
	a.gives = call.Type
	if call.Name == "sum" && call.Type.Total { // as in PostgreSQL, so that it can't overflow
		a.gives = sqltype.Type{Kind: sqltype.Decimal}
	}
	if a.gives.Kind == sqltype.Unknown {
		a.gives = textType
	}
	args, err := each(call.Args, func(x scalar.Expr) (*term, error) { return s.compile(x, c) })
	a.op = crdt.OpCount
	if len(args) == 0 {
		return err
	}
	a.op, _ = crdt.ParseOp(call.Name)
	switch spec := a.op.Spec(); {
	case spec.Takes != aggregate.Ranked:
		a.args = args[:1]
	case spec.Parameter == aggregate.NoParameter: // argmax(by, x)
		a.args = args
	default: // topn(x, by, n)
		a.args = []*term{args[1], args[0]}
	}
	if !s.running {
		return nil
	}
	return a.setParam(args[len(a.args):])
}

// setParam reads the constants that follow the values in the call.
func (a *aggregation) setParam(terms []*term) error {
	if len(terms) == 0 {
		return nil
	}
	if slices.ContainsFunc(terms, func(t *term) bool { return t.Fields() != nil }) {
		return sql.Errorf(a.at, sql.WrongValue, "a constant or a parameter", "the last argument of %s reads a column", a.at.Name)
	}
	values := make([]crdt.Value, len(terms))
	if err := evalAll(values, terms, nil); err != nil {
		return err
	}
	n, ties := values[0], len(values) > 1
	switch {
	case a.op.Spec().Parameter == aggregate.Fraction:
		if n.Kind() != crdt.KindFloat || n.Float() < 0 || n.Float() > 1 {
			return sql.Errorf(a.at, sql.WrongValue, "0 to 1", "the fraction of %s is %s", a.at.Name, show(n))
		}
		a.param = aggregate.At(n.Float())
	case n.Kind() != crdt.KindInt || n.Int() < 1 || n.Int() > aggregate.MaxLength:
		return sql.Errorf(a.at, sql.WrongValue, fmt.Sprint("1 to ", aggregate.MaxLength), "the length of %s is %s", a.at.Name, show(n))
	case ties && values[1].Text() != "ties":
		return sql.Errorf(a.at, sql.WrongValue, "'ties'", "the last argument of %s is %s", a.at.Name, show(values[1]))
	default:
		a.param = aggregate.Keep(int(n.Int()), ties)
	}
	return nil
}

// value returns what a cell takes of a row. That is null if the row does not count.
func (a *aggregation) value(row []crdt.Value) (crdt.Value, error) {
	if ok, err := a.filter.holds(row); !ok {
		return crdt.Null(), err
	}
	var args [2]crdt.Value
	if err := evalAll(args[:], a.args, row); err != nil {
		return crdt.Null(), err
	}
	return a.checked(args[:len(a.args)])
}

func (a *aggregation) checked(args []crdt.Value) (crdt.Value, error) {
	if len(args) == 0 { // count(*)
		return crdt.Bool(true), nil
	}
	v := args[0]
	for i, arg := range args { // a cell would take it for the greatest
		if kind := a.args[i].Type.Kind; arg == crdt.Text(special.MinusInfinity) && (kind == sqltype.Float || kind == sqltype.Decimal) && a.gives.Kind != sqltype.Int {
			return v, sql.Errorf(a.at, badData, "ORDER BY and LIMIT", "%s can't take -Infinity", a.at.Name)
		}
	}
	if !v.IsNull() && a.op.Spec().Takes.Ranks() {
		v = crdt.ListOf(args...)
	}
	v, err := crdt.Check(a.op, v)
	if err != nil {
		return v, sql.Errorf(a.at, badData, "", "%v", err)
	}
	return v, nil
}
