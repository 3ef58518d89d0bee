package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windowing has the calls with OVER of one SELECT.
type windowing struct {
	scope   // of their arguments
	calls   []*windowCall
	current int // the number of the row that is being passed on
}

// window is a translated OVER.
type window struct {
	id                string  // equal for windows that sort alike
	keys              []*term // those of PARTITION BY, then those of ORDER BY
	partition, order  ordering
	byRange, byGroups bool // else by rows
	from, to          edge
}

// edge is one end of a frame.
type edge struct {
	side int // as in sql.Bound
	// distance is nil for UNBOUNDED and CURRENT ROW. With ROWS and GROUPS it is a number. With RANGE it is the value of ORDER BY at the edge.
	distance *term
}

// windowCall is a window function, or an aggregate with OVER.
type windowCall struct {
	*window
	at        *sql.Call
	args      []*term
	aggregate *aggregation // nil for a window function
	value     func(*partition) (crdt.Value, error)
	results   []crdt.Value // by the numbers of rows
}

// add translates a call. w is nil where none may stand.
func (w *windowing) add(c *sql.Call) (scalar.Expr, error) {
	switch {
	case w == nil:
		return scalar.Expr{}, sql.Errorf(c, sql.WrongWindow, "it in the select list of a subquery", "window function %s is not allowed here", c.Name)
	case c.OrderBy != nil || (c.Distinct && c.Name != "count"):
		return scalar.Expr{}, sql.Errorf(c, sql.Unsupported, "GROUP BY in a subquery", "DISTINCT, ORDER BY and WITHIN GROUP are not supported before OVER")
	case c.Over.IgnoreNulls && !sql.IsCall(c, "first_value", "last_value", "lag", "lead"):
		return scalar.Expr{}, sql.Errorf(c, sql.Unsupported, "first_value, last_value, lag or lead", "IGNORE NULLS is not supported for %s", c.Name)
	}
	over, err := w.window(c.Over)
	if err != nil {
		return scalar.Expr{}, err
	}
	isAggregateOfValues := c.Over.IgnoreNulls && sql.IsCall(c, "first_value", "last_value")
	if f, ok := windowFunctions[c.Name]; ok && !isAggregateOfValues {
		args, err := w.windowArguments(c, f)
		if err != nil {
			return scalar.Expr{}, err
		}
		if f.gives.Kind == sqltype.Unknown {
			f.gives = args[0].Type
		}
		id := fmt.Sprint(c.Name, idOf(args), c.Over.IgnoreNulls)
		return w.place(&windowCall{window: over, at: c, args: args, value: f.value}, id, f.gives), nil
	}
	if !isAggregate(&sql.Call{Name: c.Name}) {
		return scalar.Expr{}, sql.Errorf(c, sql.UnknownFunction, "an aggregate, or one of "+strings.Join(lists.SortedKeys(windowFunctions), ", "),
			"OVER specified, but %s is not a window function nor an aggregate function", strict.Shorten(c.Name))
	}
	return w.aggregate(c, false, func(a *aggregation) (scalar.Expr, error) {
		return w.place(&windowCall{window: over, at: c, aggregate: a, value: (*partition).aggregated}, a.id, a.gives), nil
	})
}

// place adds a call unless there is an equal one, and returns its field.
func (w *windowing) place(c *windowCall, id string, gives sqltype.Type) scalar.Expr {
	id = fmt.Sprint(id, " over ", c.id, c.byRange, c.byGroups, c.from.id(), c.to.id())
	if w.computed[id] == "" {
		w.calls = append(w.calls, c)
	}
	return w.compute(id, gives, ofGroups, func([]crdt.Value) (crdt.Value, error) { return c.results[w.current], nil })
}

func (e edge) id() string {
	if e.distance == nil {
		return fmt.Sprintf("[%d]", e.side)
	}
	return fmt.Sprintf("[%d %s]", e.side, e.distance)
}

func (s scope) window(o *sql.Over) (*window, error) {
	keys, err := s.sortedBy(slices.Concat(o.PartitionBy, sorted(o.OrderBy)))
	if err != nil {
		return nil, err
	}
	w := &window{id: idOf(keys), keys: keys, byRange: true, from: edge{side: -1}}
	for i, key := range keys {
		if i < len(o.PartitionBy) {
			w.partition = append(w.partition, keyOf(sql.Order{}, i, key))
			continue
		}
		by := o.OrderBy[i-len(o.PartitionBy)]
		w.order = append(w.order, keyOf(by, i, key))
		w.id += fmt.Sprint(by.Descending, by.NullsFirst)
	}
	f := o.Frame
	if f == nil {
		return w, nil
	}
	if f.From.Side > f.To.Side || (f.From.Side > 0 && f.From.Distance == nil) || (f.To.Side < 0 && f.To.Distance == nil) {
		return nil, sql.Errorf(f, sql.WrongWindow, "", "the frame begins after its end")
	}
	w.byRange = f.Range
	w.byGroups = f.Groups
	w.from, err = s.edge(o, f.From)
	if err != nil {
		return nil, err
	}
	w.to, err = s.edge(o, f.To)
	return w, err
}

func (s scope) edge(o *sql.Over, b sql.Bound) (e edge, err error) {
	e.side = b.Side
	switch {
	case b.Distance == nil:
	case !o.Frame.Range:
		e.distance, err = s.number(b.Distance)
	case len(o.OrderBy) != 1 || logical.HasPart(b.Distance, logical.IsColumn):
		err = sql.Errorf(b, sql.WrongWindow, "ROWS", "RANGE with a distance needs one expression after ORDER BY, and a constant")
	default:
		op := "+"
		if (b.Side < 0) != o.OrderBy[0].Descending {
			op = "-"
		}
		e.distance, err = s.result(&sql.Binary{Pos: b.Pos, Op: op, X: o.OrderBy[0].Expr, Y: b.Distance})
	}
	return e, err
}

// windows is the step that holds all rows, and passes them on once all calls have their results.
type windows struct {
	*windowing
	held store
	row  []crdt.Value
	next step
}

func (w *windowing) step(m *memory, next step) *windows {
	slots, width := w.usedSlots(ofGroups), len(w.slots)
	if w.groups != nil {
		width = w.groups.width()
		slots = upTo(width)
	}
	return &windows{windowing: w, held: store{memory: m, slots: slots}, row: make([]crdt.Value, width), next: next}
}

func (w *windows) add(row []crdt.Value) error { return w.held.add(row) }

func (w *windows) end() error {
	err := w.pass()
	for _, c := range w.calls {
		c.results = nil
	}
	w.held.rows = nil
	w.held.memory.release()
	if err != nil {
		return err
	}
	return w.next.end()
}

// pass computes all calls, and passes the rows on in the order of the last.
func (w *windows) pass() (err error) {
	var rows []numbered
	keys := w.held.memory.part()
	for i, c := range w.calls {
		if i == 0 || c.id != w.calls[i-1].id {
			keys.release()
			if rows, err = w.sortedBy(c.window, keys); err != nil {
				return err
			}
		}
		if err := w.fill(c, rows); err != nil {
			return err
		}
	}
	order := lists.Map(rows, func(r numbered) int { return int(r.number) })
	keys.release()
	for _, w.current = range order {
		w.held.load(w.row, w.current)
		w.held.memory.give(sizeOf(w.held.rows[w.current])) // so that sorting can have it
		w.held.rows[w.current] = nil
		if err := w.next.add(w.row); err != nil {
			return err
		}
	}
	return nil
}

// sortedBy returns the keys of all rows in a window's order.
func (w *windows) sortedBy(over *window, m *memory) ([]numbered, error) {
	rows := make([]numbered, len(w.held.rows))
	for n := range rows {
		w.held.load(w.row, n)
		keys, err := m.keepAll(over.keys, w.row)
		if err = cmp.Or(err, w.tick()); err != nil {
			return nil, err
		}
		rows[n] = numbered{keys, int64(n)}
	}
	return rows, w.sort(rows, slices.Concat(over.partition, over.order))
}

// fill computes the results of a call.
func (w *windows) fill(c *windowCall, rows []numbered) error {
	if err := w.held.memory.take(len(rows) * int(unsafe.Sizeof(crdt.Value{}))); err != nil {
		return err
	}
	c.results = make([]crdt.Value, len(rows))
	for len(rows) > 0 {
		n := equalToFirst(rows, c.partition)
		p := &partition{of: w, call: c, rows: rows[:n], memory: w.held.memory.part()}
		if err := p.fill(); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// equalToFirst returns how many sorted rows tie with the first.
func equalToFirst(rows []numbered, by ordering) int {
	n := 1
	for n < len(rows) && by.compare(rows[0].row, rows[n].row) == 0 {
		n++
	}
	return n
}
