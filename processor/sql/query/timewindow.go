package query

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/times"
)

const windowStart, windowEnd, windowTime = logical.WindowStart, logical.WindowEnd, logical.WindowTime

// windowColumns has the positions of the bounds among a table's columns.
type windowColumns struct {
	start, end int
	// byStart and byEnd say that rows which agree in that bound are in the same window.
	byStart, byEnd bool
}

var windowKinds = map[string]keyspace.WindowKind{
	logical.Tumble: keyspace.Tumbling, logical.Hop: keyspace.Hopping, logical.Cumulate: keyspace.Cumulative, logical.Session: keyspace.Session,
}

// windowOf returns the windows of a call, which are those that a job cuts.
func windowOf(call *sql.Window) (w keyspace.Window, _ error) {
	if err := logical.CheckWindow(call); err != nil {
		return w, err
	}
	written := &logical.Window{Call: call}
	length := func(i *sql.Interval) int64 { return i.Months*keyspace.Month + i.Millis }
	w = keyspace.Window{Kind: windowKinds[call.Kind], Size: length(written.Size()), Offset: length(written.Offset()), Months: written.Size().Months != 0}
	if w.Kind == keyspace.Hopping || w.Kind == keyspace.Cumulative {
		w.Every = length(written.Interval(0))
	}
	if w.Offset < 0 {
		w.Offset += w.Period()
	}
	if !w.Months && written.Offset().Months != 0 {
		return w, sql.Errorf(written.Offset(), sql.WrongValue, "a size in months too", "only windows of whole months can move by months")
	}
	if err := w.Validate(); err != nil {
		return w, sql.Errorf(call, sql.WrongValue, "", "%v", err)
	}
	return w, nil
}

// cutter puts the rows of a relation into windows. Its level has only that relation, so its terms read the relation's own rows.
type cutter struct {
	*level
	at     *logical.Window
	window keyspace.Window
	input  *table
	time   *term
}

// windowed returns the rows of a relation with a window after FROM. A row comes once for each window that it is in, with its bounds.
func (l *level) windowed(n *logical.Window) (p placement, err error) {
	c := &cutter{level: l.planner.level(l.surroundings), at: n}
	c.window, err = windowOf(n.Call)
	if err != nil {
		return p, err
	}
	input, err := c.leaf(n.Input)
	if err != nil {
		return p, err
	}
	c.input = input.table
	c.time, err = c.rows().result(n.Time)
	if err != nil {
		return p, err
	}
	if !c.time.Type.IsTime() {
		return p, sql.Errorf(n.Call.Time, sql.WrongType, "a TIMESTAMP, which a subquery can make of it", "time column %s must be timestamp, not %s", n.Call.Time.Written, c.time.Type)
	}
	p = placement{table: c.table(), at: map[*logical.Column]int{}}
	for column, s := range c.slotFor {
		p.at[column] = s.index
	}
	if c.window.Kind == keyspace.Session {
		p.run, err = c.sessions(l.around(n))
	}
	return p, err
}

// table returns the rows in windows. They have the columns of the input, and then the bounds.
func (c *cutter) table() *table {
	n, bound := len(c.input.columns), timeType
	if c.time.Type.IsLocal() {
		bound = sqltype.Type{Kind: sqltype.Timestamp}
	}
	return &table{
		columns:  slices.Concat(c.input.columns, []Column{{windowStart, bound}, {windowEnd, bound}}),
		window:   &windowColumns{start: n, end: n + 1, byStart: c.window.Kind != keyspace.Cumulative, byEnd: true},
		sessions: c.window.Kind == keyspace.Session,
		run:      c.run,
	}
}

// addBound makes a column of the plan one of the bounds of a relation's windows.
func (l *level) addBound(c *logical.Column, start, end *slot) {
	switch c.Name.Text {
	case windowStart:
		l.slotFor[c] = start
	case windowEnd:
		l.slotFor[c] = end
	case windowTime:
		l.derived[c] = logical.LastMillisecond(end.reader.At(c.Name))
	}
}

// timeOf returns a row's time in milliseconds. A row without one is in no window.
func (c *cutter) timeOf(row []crdt.Value) (ms int64, ok bool, _ error) {
	v, err := c.time.eval(row)
	if err != nil || v.IsNull() {
		return 0, false, err
	}
	if ms, ok = Millis(v); !ok {
		err = sql.Errorf(c.at.Call.Time, badData, "", "%s is in no window", show(v))
	}
	return ms, ok, err
}

// sinkOf returns what passes a row on in one window.
func (c *cutter) sinkOf(next sink) func(row []crdt.Value, start, end int64) error {
	out := make([]crdt.Value, len(c.input.columns)+2)
	return func(row []crdt.Value, start, end int64) error {
		if !times.InRange(start) || !times.InRange(end) {
			return sql.Errorf(c.at, outOfRange, "", "a window is not in the years 1 to 9999")
		}
		n := copy(out, row[:len(c.input.columns)])
		out[n], out[n+1] = Time(start), Time(end)
		return cmp.Or(c.spend(c.at), next(out))
	}
}

func (c *cutter) run(r request) error {
	bounds := maps.Clone(r.bounds)
	maps.DeleteFunc(bounds, func(i int, _ Bound) bool { return i >= len(c.input.columns) })
	pass := c.sinkOf(r.row)
	return c.input.run(request{bounds: bounds, again: r.again, row: func(row []crdt.Value) error {
		ms, ok, err := c.timeOf(row)
		if !ok {
			return err
		}
		for end, last := c.window.NextEnd(ms), c.window.EndOfLast(ms); end <= last && err == nil; end = c.window.NextEnd(end) {
			err = pass(row, c.window.Start(end), end)
		}
		return err
	}})
}

// withBounds returns the table of a SELECT as FROM reads it, or nil if that is t. If its rows are in windows, they have their bounds
// even where the select list lacks them.
func (p *selection) withBounds(t *table) *table {
	n, ok := lists.Find(p.inWindows, func(n *node) bool { return n.has&p.nullable == 0 })
	if !ok || p.distinct {
		return nil
	}
	wide := &table{columns: slices.Clone(t.columns), window: new(*n.table.window)}
	if n.table.sessions { // those of different keys may share a bound
		wide.window.byStart, wide.window.byEnd = false, false
	}
	var added []*term
	for _, at := range []*int{&wide.window.start, &wide.window.end} {
		s := p.slots[n.first+*at]
		bound, err := p.result(s.reader.At(n.at))
		if err != nil { // the groups span windows
			return nil
		}
		*at = slices.IndexFunc(p.values[:len(p.items)], func(v *term) bool { return v.Equal(bound.Expr) && v.Type == bound.Type })
		if *at < 0 {
			*at = len(wide.columns)
			wide.columns = append(wide.columns, s.Column)
			added = append(added, bound)
		}
	}
	first := len(p.values)
	p.values = append(p.values, added...)
	out := make([]crdt.Value, len(wide.columns))
	wide.run = func(r request) error {
		next := r.row
		r.row = func(values []crdt.Value) error {
			copy(out[copy(out, values[:len(p.items)]):], values[first:])
			return next(out)
		}
		return p.runWith(r, len(p.values))
	}
	return wide
}
