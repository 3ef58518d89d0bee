package query

import (
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// finisher makes the result of an aggregate from its rows, which are sorted. Each has the values of the aggregation's kept terms.
type finisher func(a *aggregation, rows []numbered) (crdt.Value, error)

// gatherer is an aggregate that needs all its values. It uses no cell, since a cell's size has a bound.
type gatherer struct {
	usage   string
	takes   []sqltype.Type // the zero Type stands for any
	as      []string       // what it takes in place of each argument $1; nil for the arguments themselves
	ordered bool           // its value is that of WITHIN GROUP, and comes before its arguments
	nulls   bool           // it takes null values too
	gives   func(value sqltype.Type) sqltype.Type
	finish  finisher
}

var floatType = sqltype.Type{Kind: sqltype.Float}

func itself(t sqltype.Type) sqltype.Type { return t }

var gatherers = map[string]gatherer{
	"string_agg": {usage: "string_agg(x, ',' ORDER BY y)", takes: []sqltype.Type{textType, textType}, gives: itself, finish: concatenate},
	"array_agg":  {usage: "array_agg(x ORDER BY y)", takes: []sqltype.Type{{}}, nulls: true, gives: sqltype.ArrayOf, finish: collect},
	"mode":       {usage: "mode() WITHIN GROUP (ORDER BY x)", takes: []sqltype.Type{{}}, ordered: true, gives: itself, finish: mode},

	"percentile_cont": {usage: "percentile_cont(0.5) WITHIN GROUP (ORDER BY x)", takes: []sqltype.Type{floatType, floatType}, ordered: true,
		gives: itself, finish: percentiles(interpolated)},
	"percentile_disc": {usage: "percentile_disc(0.5) WITHIN GROUP (ORDER BY x)", takes: []sqltype.Type{{}, floatType}, ordered: true,
		gives: itself, finish: percentiles(discrete)},

	"json_agg": jsonArray, "jsonb_agg": asJSONB(jsonArray), "json_object_agg": jsonObject, "jsonb_object_agg": asJSONB(jsonObject),

	"corr":           ofPairs(func(m moments) float64 { return m.xy / math.Sqrt(m.xx*m.yy) }),
	"covar_pop":      ofPairs(func(m moments) float64 { return m.xy / m.n }),
	"covar_samp":     ofPairs(func(m moments) float64 { return m.xy / max(m.n-1, 0) }),
	"regr_slope":     ofPairs(func(m moments) float64 { return m.xy / m.xx }),
	"regr_intercept": ofPairs(func(m moments) float64 { return m.meanY - m.meanX*m.xy/m.xx }),
}

func (s scope) gatherer(a *aggregation, g gatherer) (err error) {
	c := a.at
	written := c.Args
	if g.ordered {
		written = append(sorted(c.OrderBy), c.Args...)
	}
	if len(written) != len(g.takes) || (g.ordered && (len(c.OrderBy) != 1 || c.Distinct)) {
		return sql.Errorf(c, sql.UnknownFunction, g.usage, "function %s does not exist for these arguments", c.Name)
	}
	a.args, err = each(upTo(len(written)), func(i int) (*term, error) {
		if g.ordered && i > 0 {
			return s.fractions(written[i])
		}
		e := written[i]
		if (c.Distinct || c.Name == "mode") && !isUntyped(e) {
			e = &sql.Call{Pos: e.Place(), Name: scalar.AsKey, Args: []sql.Expr{e}}
		}
		if g.as != nil {
			return s.result(sql.Fill(c, g.as[i], e))
		}
		return s.argument(c, e, g.takes[i])
	})
	if err != nil {
		return err
	}
	a.id = c.Name + idOf(a.args)
	a.op = crdt.OpMin // its column of the cell stays empty, and so is null
	a.finish = g.finish
	a.nulls = g.nulls
	a.gives = g.gives(a.args[0].Type)
	if g.ordered && len(a.args) > 1 {
		a.fraction = a.args[1]
		a.args = a.args[:1]
		if a.fraction.Type.Kind == sqltype.List {
			a.gives = sqltype.ArrayOf(a.gives)
		}
	}
	return nil
}

// fractions translates the argument of a percentile: a number, or an array of them.
func (s scope) fractions(e sql.Expr) (*term, error) {
	t, err := s.constants().term(e, floatType)
	if err == nil && t.Type.Kind != sqltype.List {
		t.Type = floatType
	}
	return t, err
}

// gathering has the rows of one aggregate in one group.
type gathering struct {
	rows []numbered
	seen *tally // with DISTINCT
}

func (g *gathering) add(a *aggregation, row []crdt.Value, m *memory) error {
	if ok, err := a.filter.holds(row); !ok {
		return err
	}
	values, err := m.keepAll(a.kept, row)
	if err != nil {
		return err
	}
	counts := a.nulls || len(a.args) == 0 || !values[0].IsNull()
	if counts && a.at.Distinct {
		counts, err = g.isNew(values[:len(a.args)], m)
	}
	if counts {
		g.rows = append(g.rows, numbered{values, int64(len(g.rows))})
	} else {
		m.give(sliceBytes + sizeOf(values))
	}
	return err
}

func (g *gathering) isNew(args []crdt.Value, m *memory) (bool, error) {
	if g.seen == nil {
		g.seen = newTally(m)
		if err := m.take(tallyBytes); err != nil {
			return false, err
		}
	}
	return g.seen.add(args)
}

// finish returns the result of an aggregate that gathers.
func (p *planner) finish(a *aggregation, rows []numbered) (crdt.Value, error) {
	order := a.order
	if a.at.Distinct && order == nil { // PostgreSQL sorts to find equal values, and queries rely on that
		order = ordering{{of: a.args[0].Type}}
	}
	if err := p.sort(rows, order); err != nil {
		return crdt.Null(), err
	}
	finish := a.finish
	if len(rows) == 0 {
		finish = fold
	}
	v, err := finish(a, rows)
	if err != nil {
		return v, err
	}
	return conform(a.at, v, a.gives)
}

// fold finishes an aggregate of cells that has DISTINCT or ORDER BY.
func fold(a *aggregation, rows []numbered) (crdt.Value, error) {
	cell := crdt.NewCell(&crdt.Schema{Ops: []crdt.Op{a.op}, Params: []aggregate.Param{a.param}})
	at := crdt.Order{Source: &crdt.Source{}}
	for _, r := range rows {
		v, err := a.checked(r.row[:len(a.args)])
		if err != nil {
			return v, err
		}
		at.Offset++
		cell.Add(0, v, at)
	}
	return a.resultOf(cell, 0)
}

// resultOf returns the result of a cell's column. It fails if a limit has truncated that, or made it null.
func (a *aggregation) resultOf(cell *crdt.Cell, col int) (crdt.Value, error) {
	v := cell.Result(col)
	if (v.IsNull() && cell.Overflowed(col)) || (v.Kind() == crdt.KindList && cell.Cut(col)) {
		return v, a.tooManyValues()
	}
	if v.IsNull() && cell.OutOfRange(col) {
		return v, sql.Errorf(a.at, outOfRange, "smaller values", "%s is out of the range of a float", a.at.Name)
	}
	return v, nil
}

func (a *aggregation) tooManyValues() error {
	return sql.Errorf(a.at, tooLarge, "fewer or smaller values in each group", "%s has more values than it can hold", a.at.Name)
}

func concatenate(a *aggregation, rows []numbered) (crdt.Value, error) {
	var b strings.Builder
	for i, r := range rows {
		if i > 0 {
			b.WriteString(r.row[1].Text())
		}
		b.WriteString(r.row[0].Text())
		if b.Len() > maxValueBytes {
			return crdt.Null(), valueTooLarge(a.at)
		}
	}
	return crdt.Text(b.String()), nil
}

func collect(a *aggregation, rows []numbered) (crdt.Value, error) {
	return listOf(a.at, lists.Map(rows, func(r numbered) crdt.Value { return r.row[0] }), a.gives.Element())
}

// mode returns the first of the most frequent values.
func mode(_ *aggregation, rows []numbered) (best crdt.Value, _ error) {
	start, most := 0, 0
	for i, r := range rows {
		if !equal(r.row[0], rows[start].row[0]) {
			start = i
		}
		if n := i - start + 1; n > most {
			best = r.row[0]
			most = n
		}
	}
	return best, nil
}

// moments has the means of pairs of numbers, and the sums of the products of their deviations.
type moments struct{ n, meanX, meanY, xx, yy, xy float64 }

func (m *moments) add(y, x float64) {
	dx, dy := x-m.meanX, y-m.meanY
	m.n++
	m.meanX += dx / m.n
	m.meanY += dy / m.n
	m.xx += dx * (x - m.meanX)
	m.yy += dy * (y - m.meanY)
	m.xy += dx * (y - m.meanY)
}

// ofPairs returns an aggregate of the pairs without nulls. It is null where its formula divides by zero.
func ofPairs(formula func(moments) float64) gatherer {
	finish := func(_ *aggregation, rows []numbered) (crdt.Value, error) {
		var m moments
		for _, r := range rows {
			if !r.row[1].IsNull() {
				m.add(r.row[0].Float(), r.row[1].Float())
			}
		}
		if f := formula(m); !math.IsNaN(f) && !math.IsInf(f, 0) {
			return crdt.Float(f), nil
		}
		return crdt.Null(), nil
	}
	return gatherer{usage: "two numbers, y and x", takes: []sqltype.Type{floatType, floatType}, gives: itself, finish: finish}
}

func percentiles(at func(rows []numbered, fraction float64) crdt.Value) finisher {
	return func(a *aggregation, rows []numbered) (crdt.Value, error) {
		one := func(v crdt.Value) (crdt.Value, error) {
			v, err := conform(a.fraction.at, v, floatType)
			switch {
			case err != nil || v.IsNull():
				return v, err
			case v.Float() < 0 || v.Float() > 1:
				return v, sql.Errorf(a.fraction.at, outOfRange, "0 to 1", "the fraction of %s is %s", a.at.Name, show(v))
			}
			return at(rows, v.Float()), nil
		}
		fractions, err := a.fraction.eval(nil)
		if err != nil {
			return fractions, err
		}
		if fractions.Kind() != crdt.KindList {
			return one(fractions)
		}
		all, err := each(slices.Collect(fractions.Items()), one)
		if err != nil {
			return crdt.Null(), err
		}
		return listOf(a.at, all, a.gives.Element())
	}
}

func interpolated(rows []numbered, fraction float64) crdt.Value {
	return crdt.Float(aggregate.Interpolate(fraction, uint64(len(rows)), func(place uint64) float64 { return rows[place].row[0].Float() }))
}

func discrete(rows []numbered, fraction float64) crdt.Value {
	return rows[aggregate.DiscretePlace(fraction, uint64(len(rows)))].row[0]
}
