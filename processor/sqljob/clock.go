package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A condition with now() is a join with the one row of a stage that has the latest time of all regions.

// filterByClock is filter for a condition that reads the clock.
func (o *operand) filterByClock(where sql.Expr) error {
	if o.inPipe {
		return sql.Errorf(sql.FirstPart(where, logical.IsClock), sql.Unsupported, sourcemap.ViewAndSink, "a sink's own query is a pipe, which can't retract the rows that now() passes")
	}
	bounds, rest, err := clockBounds(where)
	if err != nil {
		return err
	}
	if err := o.keep(rest); err != nil {
		return err
	}
	for i := range bounds {
		bounds[i].value, err = o.comparedValue(bounds[i])
		if err != nil {
			return err
		}
	}
	if err := o.expireBy(bounds); err != nil {
		return err
	}
	for len(bounds) > 0 { // a join sorts its rows by one value, which may have a bound on each side
		own := []clockBound{bounds[0]}
		bounds = bounds[1:]
		opposes := func(b clockBound) bool { return sql.Equal(b.value, own[0].value) && b.isLower() != own[0].isLower() }
		if i := slices.IndexFunc(bounds, opposes); i >= 0 {
			own = append(own, bounds[i])
			bounds = slices.Delete(bounds, i, i+1)
		}
		if _, err := o.joinClock("inner", own); err != nil {
			return err
		}
	}
	return nil
}

// typedValue is expr that also returns the type.
func (o *operand) typedValue(value sql.Expr) (sql.Expr, sqltype.Type, error) {
	e := o.expr(value)
	typ, err := o.rows.typeOf(e)
	return e, typ, cmp.Or(o.lost, err)
}

// comparedValue returns what a bound is compared with. A row that passes anyway gets a value that no clock reaches.
func (o *operand) comparedValue(b clockBound) (sql.Expr, error) {
	if b.unless == nil {
		return b.value, nil
	}
	_, typ, err := o.typedValue(b.value)
	if err != nil {
		return nil, err
	}
	least, greatest := "TIMESTAMP '0001-01-01 00:00:00'", "TIMESTAMP '9999-12-31 00:00:00'"
	switch typ.Base() {
	case sqltype.Timestamptz:
	case sqltype.Int, sqltype.Float:
		least, greatest = "-9223372036854775807", "9223372036854775807"
	default:
		return nil, sql.Errorf(b.value, sql.Unsupported, "a CAST to TIMESTAMP or BIGINT", "under OR, a value of type %s can't be compared with now()", typ)
	}
	beyond := least
	if b.isLower() {
		beyond = greatest
	}
	return sql.Fill(b.value, "CASE WHEN $1 THEN "+beyond+" ELSE $2 END", b.unless, b.value), nil
}

// expireBy gives the events of a topic a stage that deletes them once a lower bound has passed them for good. Nothing else reads that stage.
func (o *operand) expireBy(bounds []clockBound) error {
	s := o.rows
	if !s.readsTopic() || s.in.table || s.windows != nil {
		return nil
	}
	for _, b := range bounds {
		after, known := trail(b.bound)
		if !known || !b.isLower() {
			continue
		}
		value, typ, err := o.typedValue(b.value)
		if err != nil {
			return err
		}
		// Duplicates share a state entry, and are only known to agree in their event time.
		if !typ.IsTime() || (s.in.unique && !s.in.isEventTime(value)) {
			continue
		}
		if err := o.advance(func(s *stage) (*stage, error) { return s.close() }); err != nil {
			return err
		}
		c, err := s.newColumn(&s.next.in.columns, value, stemOf(value))
		use(c.at(value))
		s.expire = mapping(b.bound, "expire", text(value, "column", c.name), text(b.bound, "after", strict.FormatDuration(after)))
		if typ.Micros {
			s.expire.add(text(value, "unit", "us"))
		}
		return err
	}
	return nil
}

// boundedByClock reports whether the clock deletes the events of all sources.
func boundedByClock(stages []*stage) bool {
	keepsEvents := func(s *stage) bool {
		readsEvents := func(input *stage) bool { return input.in.before == nil && !input.in.table }
		return s.windows != nil || (s.expire == nil && slices.ContainsFunc(s.inputs(), readsEvents))
	}
	return slices.ContainsFunc(stages, func(s *stage) bool { return s.expire != nil }) && !slices.ContainsFunc(stages, keepsEvents)
}

// comparesClock reports whether an expression compares a value of the row with the clock.
func comparesClock(e sql.Expr) bool {
	c, ok := e.(*sql.Binary)
	return ok && sql.Mirrored[c.Op] != "" && logical.ReadsClock(c) && boundsOfComparison(c) != nil
}

// withClockValues returns some expressions, which may be nil, with a column in place of each comparison with the clock.
func (o *operand) withClockValues(list []sql.Expr) (_ []sql.Expr, err error) {
	if o.inPipe || !logical.ReadsClock(list...) {
		return list, nil
	}
	var written, values []sql.Expr // equal comparisons share a join, so GROUP BY can repeat an item
	replace := func(e sql.Expr) sql.Expr {
		if err != nil || !comparesClock(e) || sql.HasPart(e, scalar.Aggregates) {
			return nil
		}
		if sql.IndexOf(written, e) < 0 {
			var value sql.Expr
			value, err = o.clockValue(e.(*sql.Binary))
			written, values = append(written, e), append(values, value)
		}
		return values[sql.IndexOf(written, e)]
	}
	list = lists.Map(list, func(e sql.Expr) sql.Expr { return sql.Rewrite(e, replace) })
	return list, err
}

// clockValue returns a comparison with the clock as a value: whether the row has a partner in a left join.
func (o *operand) clockValue(c *sql.Binary) (sql.Expr, error) {
	if o.rows.extent(map[*stage]extent{}) == ofEvents {
		o.unbounded.comparisons = append(o.unbounded.comparisons, c.Pos)
	}
	bounds := boundsOfComparison(c)
	within, err := o.joinClock("left", bounds)
	return sql.Fill(c, "CASE WHEN $1 IS NOT NULL THEN $2 IS NOT NULL END", bounds[0].value, within), err
}

// joinClock joins the clock to the operand's rows that are within some bounds. A left join returns a column that only those rows have.
func (o *operand) joinClock(typ string, bounds []clockBound) (within sql.Expr, err error) {
	at := sql.FirstPart(bounds[0].bound, logical.IsClock)
	if o.clock == nil {
		o.clock, err = o.latestTick(at)
		if err != nil {
			return nil, err
		}
	}
	if err := o.advance((*stage).reader); err != nil {
		return nil, err
	}
	if o.rows.cuts() {
		return nil, sql.Errorf(o.rows.windows.call, sql.Unsupported, "the comparison in a query of the groups", "now() for records in these windows is not supported")
	}
	tick, _ := o.clock.fork(nil)
	clock := &operand{planner: o.planner, rows: tick, alias: "clock"}
	now := clock.addHidden(at, tick.items[0].Expr)
	if typ == logical.Left {
		within = clock.addHidden(at, sql.True(at))
	}
	j := &join{Pos: at.Place(), typ: typ}
	for _, b := range bounds {
		bound := sql.Rewrite(b.bound, func(e sql.Expr) sql.Expr {
			if !logical.IsClock(e) {
				return nil
			}
			return sql.Fill(e, logical.ClockValues[e.(*sql.Call).Name], logical.ColumnOf(now).At(e))
		})
		j.on = sql.And(j.on, &sql.Binary{Pos: b.value.Place(), Op: b.op, X: b.value, Y: bound})
	}
	inBuckets, err := broadcast(j, clock, o, []sql.Expr{bounds[0].value})
	if err != nil {
		return nil, err
	}
	j.on = sql.And(j.on, inBuckets)
	joined, err := o.joinOperands(j, [2]*operand{o, clock}, [2]sql.Expr{}, nil)
	if err == nil {
		*o = *joined
	}
	return within, err
}

// latestTick returns a reader of one row, with the greatest of the regions' times. So the clock runs on while any region does.
func (p *planner) latestTick(at sql.Node) (*stage, error) {
	name := sql.NameAt(at, "clocks")
	declared := &sql.CreateSource{Pos: name.Pos, Name: name, Options: withDefault(nil, at, "format", "json"),
		Columns: []sql.ColumnDef{{Name: sql.NameAt(at, "time"), Type: sql.Type{Pos: name.Pos, Name: "bigint"}}}}
	clocks, err := p.topic(declared, name)
	if err != nil {
		return nil, err
	}
	clocks.in.node, clocks.in.table, clocks.in.topic = mapping(at, "", bare(at, "clock", "true")), true, ""
	latest, err := clocks.close()
	if err != nil {
		return nil, err
	}
	latest.name = "clock"
	latest.items[0].Expr = sql.Fill(at, "max($1)", latest.items[0].Expr)
	if err := latest.group(at, nil); err != nil {
		return nil, err
	}
	now, err := latest.reader()
	if err == nil {
		now.items[0].Expr = sql.Fill(at, "to_timestamp_ltz($1, 3)", now.items[0].Expr)
	}
	return now, err
}
