package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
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
	at     *sql.Window
	window keyspace.Window
	input  *table
	time   *term
	kept   []int // the columns of the input that the new bounds don't replace
}

// windowed returns the rows of a relation with a window after FROM. A row comes once for each window that it is in.
func (l *level) windowed(f *sql.From) (*table, error) {
	w, err := windowOf(f.Window)
	if err != nil {
		return nil, err
	}
	plain := *f
	plain.Window, plain.Columns = nil, nil
	c := &cutter{level: l.planner.level(l.surroundings), at: f.Window, window: w}
	n, err := c.fromClause(&plain)
	if err != nil {
		return nil, err
	}
	c.input, c.visible = n.table, n.names
	c.time, err = c.rows().result(sql.Reference(f.Window.Time))
	if err != nil {
		return nil, err
	}
	if !c.time.Type.IsTime() {
		return nil, sql.Errorf(f.Window.Time, sql.WrongType, "a TIMESTAMP, which a subquery can make of it", "time column %s must be timestamp, not %s", f.Window.Time.Written, c.time.Type)
	}
	t := c.table()
	t.run = c.run
	if w.Kind == keyspace.Session {
		t.run, err = c.sessions(l.around(f))
	}
	return t, err
}

// table returns the columns of the rows in windows.
func (c *cutter) table() *table {
	t, bound := new(table), timeType
	if c.time.Type.IsLocal() {
		bound = sqltype.Type{Kind: sqltype.Timestamp}
	}
	hasBounds := slices.ContainsFunc(c.input.columns, func(column Column) bool { return column.Name == windowEnd })
	for i, column := range c.input.columns {
		if column.Name != windowStart && column.Name != windowEnd && (column.Name != windowTime || !hasBounds) {
			c.kept = append(c.kept, i)
			t.columns = append(t.columns, column)
		}
	}
	for _, i := range listedOf(c.input.columns, c.input.own) {
		if at := slices.Index(c.kept, i); at >= 0 {
			t.own = append(t.own, at)
		}
	}
	n := len(c.kept)
	t.columns = append(t.columns, Column{windowStart, bound}, Column{windowEnd, bound})
	t.own = append(t.own, n, n+1)
	t.window = &windowColumns{start: n, end: n + 1, byStart: c.window.Kind != keyspace.Cumulative, byEnd: true}
	t.sessions = c.window.Kind == keyspace.Session
	return t
}

// timeOf returns a row's time in milliseconds. A row without one is in no window.
func (c *cutter) timeOf(row []crdt.Value) (ms int64, ok bool, _ error) {
	v, err := c.time.eval(row)
	if err != nil || v.IsNull() {
		return 0, false, err
	}
	if ms, ok = Millis(v); !ok {
		err = sql.Errorf(c.at.Time, badData, "", "%s is in no window", show(v))
	}
	return ms, ok, err
}

// sinkOf returns what passes a row on in one window.
func (c *cutter) sinkOf(next sink) func(row []crdt.Value, start, end int64) error {
	out := make([]crdt.Value, len(c.kept)+2)
	return func(row []crdt.Value, start, end int64) error {
		if !times.InRange(start) || !times.InRange(end) {
			return sql.Errorf(c.at, outOfRange, "", "a window is not in the years 1 to 9999")
		}
		for i, at := range c.kept {
			out[i] = row[at]
		}
		out[len(c.kept)], out[len(c.kept)+1] = Time(start), Time(end)
		return cmp.Or(c.spend(c.at), next(out))
	}
}

func (c *cutter) run(r request) error {
	bounds := map[int]Bound{}
	for i, b := range r.bounds {
		if i < len(c.kept) {
			bounds[c.kept[i]] = b
		}
	}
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

// lastMillisecond returns window_time for a window_end.
func lastMillisecond(end sql.Expr) sql.Expr {
	return &sql.Binary{Pos: end.Place(), Op: "-", X: end, Y: &sql.Interval{Pos: end.Place(), Millis: 1}}
}

func isGroupWindow(e sql.Expr) bool {
	return sql.IsCall(e, logical.Tumble, logical.Hop, logical.Session)
}

// withWindowAfterFrom returns a query that has TUMBLE, HOP or SESSION in GROUP BY as one that has it after FROM. Other queries stay.
func (l *level) withWindowAfterFrom(s *sql.Select) (*sql.Select, error) {
	i := slices.IndexFunc(s.GroupBy, isGroupWindow)
	if i < 0 {
		return s, nil
	}
	call := s.GroupBy[i].(*sql.Call)
	if len(call.Args) < 2 || !is[*sql.Column](call.Args[0]) || s.From == nil || s.From.Join != nil || s.From.Window != nil || s.From.Lateral {
		return nil, sql.Errorf(call, sql.Unsupported, "FROM "+strings.ToUpper(call.Name)+"((SELECT ...), ts, the same intervals) GROUP BY window_start, window_end",
			"a window in GROUP BY must go by a column of the only relation")
	}
	_, time := split(call.Args[0].(*sql.Column))
	from, moved := *s.From, *s
	from.Window = &sql.Window{Pos: call.Pos, Kind: call.Name, Time: time, Args: call.Args[1:]}
	moved.From, moved.GroupBy = &from, slices.Clone(s.GroupBy)
	moved.GroupBy[i] = sql.Reference(sql.NameAt(call, windowEnd))
	l.groupWindow = call
	return &moved, nil
}

// groupBounds has the column for each ending of TUMBLE_START and its like.
var groupBounds = map[string]string{"start": windowStart, "end": windowEnd, "rowtime": windowTime}

// groupBound returns the column that such a call stands for, and nil for other expressions.
func (l *level) groupBound(e sql.Expr) sql.Expr {
	c, ok := e.(*sql.Call)
	if !ok || l.groupWindow == nil || len(c.Args) == 0 {
		return nil
	}
	kind, which, _ := strings.Cut(c.Name, "_")
	if kind != l.groupWindow.Name || groupBounds[which] == "" || !slices.EqualFunc(c.Args[1:], l.groupWindow.Args[1:], sql.Equal) {
		return nil
	}
	return sql.Reference(sql.NameAt(c, groupBounds[which]))
}

// withBounds returns the table of a SELECT as FROM reads it, or nil if that is t. If its rows are in windows, they have their bounds
// even where the select list lacks them.
func (p *selection) withBounds(t *table) *table {
	if len(p.inWindows) != 1 || p.Distinct {
		return nil
	}
	n := p.inWindows[0]
	wide := &table{columns: slices.Clone(t.columns), own: upTo(len(t.columns)), window: new(*n.table.window)}
	if n.table.sessions { // those of different keys may share a bound
		wide.window.byStart, wide.window.byEnd = false, false
	}
	var added []*term
	for _, at := range []*int{&wide.window.start, &wide.window.end} {
		s := p.slots[n.first+*at]
		bound, err := p.result(&sql.Ref{Pos: p.Pos, To: s})
		*at = slices.IndexFunc(t.columns, func(c Column) bool { return c.Name == s.Name })
		if err != nil || (*at >= 0 && !p.values[*at].Equal(bound.Expr)) { // the groups span windows, or the name has another meaning
			return nil
		}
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
			copy(out[copy(out, values[:len(p.list)]):], values[first:])
			return next(out)
		}
		return p.runWith(r, len(p.values))
	}
	return wide
}
