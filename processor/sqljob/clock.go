package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A condition with now() is a join with the one row of a stage that has the latest time of all regions.

// filterByClock is filter for a condition that reads the clock.
func (p *planner) filterByClock(o *operand, where sql.Expr) error {
	if p.inPipe {
		return sql.Errorf(first(where, isClock), sql.Unsupported, sourcemap.ViewAndSink, "a sink's own query is a pipe, which can't retract the rows that now() passes")
	}
	bounds, rest, err := clockBounds(where)
	if err != nil {
		return err
	}
	if err := p.filter(o, rest); err != nil {
		return err
	}
	for i := range bounds {
		bounds[i].value, err = p.comparedValue(o, bounds[i])
		if err != nil {
			return err
		}
	}
	if err := p.expireBy(o, bounds); err != nil {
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
		if _, err := p.joinClock(o, "inner", own); err != nil {
			return err
		}
	}
	return nil
}

// typedValue binds an expression over an operand's rows.
func (p *planner) typedValue(o *operand, written sql.Expr) (sql.Expr, sqltype.Type, error) {
	b := &binder{planner: p, names: o.names}
	e := b.record(written)
	if b.err != nil {
		return nil, sqltype.Type{}, b.err
	}
	typ, err := o.rows.typeOf(e)
	return e, typ, err
}

// comparedValue returns what a bound is compared with. A row that passes anyway gets a value that no clock reaches.
func (p *planner) comparedValue(o *operand, b clockBound) (sql.Expr, error) {
	if b.unless == nil {
		return b.value, nil
	}
	_, typ, err := p.typedValue(o, b.value)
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
func (p *planner) expireBy(o *operand, bounds []clockBound) error {
	s := o.rows
	if !s.readsTopic() || s.in.table || s.windows != nil {
		return nil
	}
	for _, b := range bounds {
		after, known := trail(b.bound)
		if !known || !b.isLower() {
			continue
		}
		value, typ, err := p.typedValue(o, b.value)
		if err != nil {
			return err
		}
		// Duplicates share a state entry, and are only known to agree in their event time.
		if !typ.IsTime() || (s.in.node.part("unique") != nil && !s.in.isEventTime(value)) {
			continue
		}
		if err := p.advance(o, func(s *stage) (*stage, error) { return s.close() }); err != nil {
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
	return ok && sql.Mirrored[c.Op] != "" && readsClock(c) && boundsOfComparison(c) != nil
}

// clockValues returns a SELECT with a column in place of each comparison with the clock in its items, GROUP BY and HAVING.
func (o outer) clockValues(q *sql.Select) (_ *sql.Select, err error) {
	if o.inPipe {
		return q, nil
	}
	var written, values []sql.Expr // equal comparisons share a join, so GROUP BY can repeat an item
	replace := func(whole sql.Expr) sql.Expr {
		return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
			if err != nil || !comparesClock(e) || first(e, scalar.Aggregates) != nil {
				return nil
			}
			if indexOf(written, e) < 0 {
				var value sql.Expr
				value, err = o.clockValue(e.(*sql.Binary))
				written, values = append(written, e), append(values, value)
			}
			return values[indexOf(written, e)]
		})
	}
	if !readsClock(allOf(slices.Concat(expressions(q.Items), q.GroupBy))) && !readsClock(q.Having) {
		return q, nil
	}
	named := *q
	named.Items = lists.Map(q.Items, func(item sql.Item) sql.Item { return sql.Item{Expr: replace(item.Expr), As: item.As} })
	named.GroupBy, named.Having = lists.Map(q.GroupBy, replace), replace(q.Having)
	return &named, err
}

// clockValue returns a comparison with the clock as a value: whether the row has a partner in a left join.
func (o outer) clockValue(c *sql.Binary) (sql.Expr, error) {
	if o.rows.extent(map[*stage]extent{}) == ofEvents {
		o.choices.ofEvents[c.Pos] = true
	}
	bounds := boundsOfComparison(c)
	within, err := o.joinClock(o.operand, "left", bounds)
	return sql.Fill(c, "CASE WHEN $1 IS NOT NULL THEN $2 IS NOT NULL END", bounds[0].value, within), err
}

// joinClock joins the clock to the operand's rows that are within some bounds. It returns a column that only those rows have.
func (p *planner) joinClock(o *operand, typ string, bounds []clockBound) (within sql.Expr, err error) {
	at := first(bounds[0].bound, isClock)
	if err := p.countJoin(at); err != nil {
		return nil, err
	}
	if p.clock == nil {
		p.clock, err = p.latestTick(at)
		if err != nil {
			return nil, err
		}
	}
	l := &link{Pos: at.Place(), outer: o.names}
	for _, b := range bounds {
		bound := sql.Rewrite(b.bound, func(e sql.Expr) sql.Expr {
			if !isClock(e) {
				return nil
			}
			return sql.Fill(e, clockValues[e.(*sql.Call).Name], l.column(0, e))
		})
		l.on = append(l.on, &sql.Binary{Pos: b.value.Place(), Op: b.op, X: b.value, Y: bound})
	}
	if err := p.advance(o, (*stage).reader); err != nil {
		return nil, err
	}
	tick, _ := p.clock.fork(nil)
	if typ == "left" {
		tick.items = append(slices.Clip(tick.items), sql.Item{Expr: truthAt(at)})
		within = l.column(1, at)
	}
	now := l.operand(tick)
	now.from.Name.Text = "clock"
	inBuckets, err := p.broadcast(&sql.Join{Pos: l.Pos}, now, o, []*conditions{newConditions(bounds[0].value, o.names)})
	if err != nil {
		return nil, err
	}
	l.on = append(l.on, inBuckets)
	if err := (outer{planner: p, operand: o}).attachOperand(typ, now, l); err != nil {
		return nil, err
	}
	// BETWEEN makes two joins at one place, whose copies of the clock would have one name.
	o.names = slices.DeleteFunc(o.names, func(r *relation) bool { return slices.Contains(now.names[1:], r) })
	return within, nil
}

// latestTick returns a reader of one row, with the greatest of the regions' times. So the clock runs on while any region does.
func (p *planner) latestTick(at sql.Node) (*stage, error) {
	name := sql.NameAt(at, "clocks")
	declared := &sql.CreateSource{Pos: name.Pos, Name: name, Options: withDefault(nil, at, "format", "json"),
		Columns: []sql.ColumnDef{{Name: sql.NameAt(at, "time"), Type: sql.Type{Pos: name.Pos, Name: "bigint"}}}}
	clocks, err := p.topic(declared, &sql.From{Name: name})
	if err != nil {
		return nil, err
	}
	clocks.in.node, clocks.in.table = mapping(at, "", bare(at, "clock", "true")), true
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

// takeTimed takes the conditions with now() that an operand can test.
func (p *planner) takeTimed(o *operand, open ...*conditions) (timed sql.Expr) {
	for _, c := range open {
		var own []sql.Expr
		c.list, own = take(c.list, func(e sql.Expr) bool { return readsClock(e) && c.within(e, o) })
		timed = sql.And(timed, allOf(own))
	}
	return timed
}

// needsEventTime reports whether a join has a lookup or windows. Rows that now() has filtered have no event time.
func needsEventTime(f *sql.From) bool {
	if f.Join != nil {
		return needsEventTime(f.Join.Left) || needsEventTime(f.Join.Right)
	}
	return f.AsOf != nil || f.Window != nil
}

// timedAfter takes the conditions with now() out of a join's ON, to be tested on its rows. Only an inner join allows that.
func (p *planner) timedAfter(o *operand, on *conditions) (sql.Expr, error) {
	timed := p.takeTimed(o, on)
	if timed != nil && o.from.Join.Type != "inner" {
		return nil, sql.Errorf(first(timed, isClock), sql.Unsupported, "it in WHERE, or in a subquery that is a side of the join",
			"now() in the ON of an outer join can only filter the side whose unmatched rows are dropped, without windows or FOR SYSTEM_TIME")
	}
	return timed, nil
}
