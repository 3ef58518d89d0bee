package rows

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// Aggregates in windows: GROUP BY.
//
// Inputs: topics or an earlier stage. Workers and relays have already aggregated their records into cells.
//
// State: a slot for each key and window. Hopping and cumulative windows share slots, which hold one slice each. Sessions have a slot for each
// key and period of the gap's length. The cell has the partial aggregates. A fed stage has separate slots for each feeding shard.
//
// Invariant: a row is the merge of all cells of its key that belong to its window. The order of merging does not matter.
//
// Example: sum(v) of one key, in hopping windows of 10 s that begin every 5 s.
//
//	input                                 output
//	+(12 s, v=1)                          +([5,15), 1)  +([10,20), 1)
//	+(17 s, v=2)                          -([10,20), 1)  +([10,20), 3)  +([15,25), 2)
//	+(13 s, v=4), too late for [5,15)     -([10,20), 3)  +([10,20), 7)
//
// Path: Maker.Rows makes one walk over the slots, which MergeStreams (streams.go) has merged over origins. Maker.Cells (cells.go) removes
// the suffixes of their keys, and build hands each cell to the builder for the kind of window:
//   - single, for tumbling and global windows, merges the cells of one slot;
//   - hops (hops.go) keeps a queue of slices for each key;
//   - growing (windows.go) makes each cumulative window from the one before;
//   - sessions (windows.go) joins neighbouring cells whose events are closer than the gap.
// The builder calls walk.make, which computes the results, evaluates derive and having (derive.go), and emits the row.
// A key with many slots is read from a cached total (totals.go), and a session that has changed is looked up (sessions.go).

// Stream is an ordered walk over slots: by time, key, class. A slot may come more than once, from several origins. What
// Slot and Cell return is valid until Next. keyspace.Iter is one.
type Stream interface {
	Next() bool
	Slot() crdt.Slot
	Cell() []byte
	Err() error
}

// ErrOrder reports a stream that is not in slot order.
var ErrOrder = errors.New("internal error: state entries were not read in sorted order")

// Span says which rows are wanted.
type Span struct {
	// From and To bound the rows' window ends: (From, To]. The global window ends at crdt.MaxTime.
	From, To int64
	// Horizon hides rows that end at or below it, and sessions that may have lost their first cells to it. It is the
	// shard's; crdt.MinTime where nothing has expired.
	Horizon int64
	// Keys lets the walk leave out the rows outside a range of keys.
	Keys KeyRange
	// Hidden asks for the rows that having hides or a limit withholds too, with Row.Hidden set.
	Hidden bool
	// AnyOrder says that the rows of a key and window need not be sorted by their names.
	AnyOrder bool
	// Lenient withholds no row for an expression that fails, and tells of no float that is out of range, as format.Previous requires.
	Lenient bool
	// Derived, if set, is told of each row that has derive, having or a failure. That is nil, or a Failure. It must not keep the key.
	Derived func(key []byte, end int64, failure error)
	// Lost, if set, is told of each session that is left out because it may have lost its first cells. It may keep the key.
	Lost func(key []byte, end int64)
	// Caveat, if set, is told of what the rows of a window lack.
	Caveat func(c Caveat, end int64)
	// EmptyKey says that the walk has all slots of the key without members. Only then is a Maker's Total made of none.
	EmptyKey bool
	// Withheld, if set, is told of the rows that are given to nobody.
	Withheld func(Withheld)
	// Slow, if set, is told of each million pairs that a join compares for one key, with the end of the window. They may give no row for
	// a long time. Its error ends the walk.
	Slow func(end int64) error
	// LeftOut, if set, is told of each row of a join for which an expression fails, unless it is withheld. It must not keep the key.
	LeftOut func(key []byte, end int64, why error)
}

// KeyRange has the least and the greatest beginning of some keys, encoded. Each is nil for no bound.
type KeyRange struct{ Least, Greatest []byte }

// Everything is the Span of all rows that having lets through, with nothing expired.
func Everything() Span { return Span{From: crdt.MinTime, To: crdt.MaxTime, Horizon: crdt.MinTime} }

// Row is one result of a job. It belongs to its producer and is valid until the next one: Clone it to keep it. Only its slices
// are borrowed: a crdt.Value in them never changes, and may be kept.
type Row struct {
	// Start and End bound the window in ms: [Start, End). For the global window they are crdt.MinTime and MaxTime.
	Start, End int64
	Key        []byte       // encoded, as in crdt.Slot
	KeyValues  []crdt.Value // in the order of the key's members
	Values     []crdt.Value // aggregates, then derived values; or those of them that the job shows
	Revision   uint64       // number of records merged into the row
	// Complete says that the window has closed with no region left out. This package leaves it false.
	Complete bool
	Hidden   bool // having is not true of it, or it is withheld
	// Time is the event time that the next stage gives the row: that of its record, or else its window's last millisecond.
	Time int64
	// Due is the stage's watermark from which the row is final. It is set only if the stage TellsDue.
	Due int64
	// Change says how the row differs from what an outlet has got before. Only an outlet's rows have it.
	Change Change
	// ForMoved says that an outlet writes the row only for consumers that have moved from another region.
	ForMoved bool
	// Intact has a bit for each of an outlet's sinks, by its place, that is not to get the row: a repair has found it right there.
	Intact uint64
	// Events is set only if the next stage goes by the order of events. It has the row's, or one for each item of its ranking.
	Events []Event
	// Sweep is set only in a sweep, which a sink gets: the window end after which it voids rows, up to End.
	Sweep int64
	// Driver is set only in the row of a plan.KeyLookup: the key of the row that drives it.
	Driver []byte
}

// DrivingKey returns the key by which a lookup finds the stored row that gives this one.
func (r *Row) DrivingKey() []byte {
	if r.Driver != nil {
		return r.Driver
	}
	return r.Key
}

// IntactIn reports whether Intact has the bit of a place.
func (r *Row) IntactIn(place int) bool { return r.Intact>>place&1 != 0 }

// Size returns about how much memory the row takes.
func (r *Row) Size() int {
	return int(unsafe.Sizeof(*r)) + len(r.Key) + SizeOfValues(r.KeyValues) + SizeOfValues(r.Values)
}

// SizeOfValues returns about how much memory some values take.
func SizeOfValues(values []crdt.Value) (n int) {
	for _, v := range values {
		n += int(unsafe.Sizeof(v)) + len(v.Text())
	}
	return n
}

// Global reports whether r is a row of the global window.
func (r *Row) Global() bool { return r.End == crdt.MaxTime }

// Clone returns a deep copy of the row.
func (r *Row) Clone() *Row {
	c := *r
	c.Key, c.Driver = bytes.Clone(r.Key), bytes.Clone(r.Driver)
	c.Events = slices.Clone(r.Events)
	c.KeyValues, c.Values = cloneValues(r.KeyValues), cloneValues(r.Values)
	return &c
}

func cloneValues(values []crdt.Value) []crdt.Value {
	values = append([]crdt.Value(nil), values...)
	for i, v := range values {
		values[i] = v.Clone()
	}
	return values
}

// Maker makes the rows of a stage whose body is Windows, or a Select. Of a Select, Windows has only the window and the trigger.
type Maker struct {
	plan.Windows
	Inputs  []plan.Input
	Slots   plan.Keys
	Keys    int              // the members of the key
	Columns []plan.RowColumn // of these, and of all aggregates and derived values, or of what is selected

	TellsEvents bool // as in plan.Stage
	Total       bool // the stage is global and has no key, and its row exists also without any slot

	// FiresWithheld says that a withheld row Fires whatever having makes of its missing values, so that a sink's writer finds it.
	FiresWithheld bool

	Stretches keyspace.Stretches // of the sessions that it looks up; may be nil

	timing timing
	stage  *plan.Stage // only tables with Patches need it
}

// NewMaker returns what makes the rows of a stage.
func NewMaker(s *plan.Stage) *Maker {
	return &Maker{Windows: *s.Aggregation(), Inputs: s.Inputs, Slots: s.Keys(), Keys: len(s.Key), Columns: s.AllColumns(),
		TellsEvents: s.TellsEvents, Total: s.Total, timing: timingOf(s), stage: s}
}

// SlotTimes returns the least and greatest slot time that a walk for s over a window must cover; from > to if there is nothing to see.
func SlotTimes(w keyspace.Window, s Span) (from, to int64) {
	low := max(s.From, s.Horizon)
	switch w.Kind {
	case keyspace.Session:
		// A session may begin any number of cells before its end, and is known to have ended from the cell after it.
		_, to = w.SlotRange(s.To)
		if s.To < crdt.MaxTime-2*w.Size {
			to = max(to, to+w.Size)
		}
		if s.Horizon == crdt.MaxTime {
			return crdt.MaxTime, crdt.MinTime
		}
		return s.Horizon + 1, to
	default:
		if low == crdt.MaxTime {
			return crdt.MaxTime, crdt.MinTime
		}
		_, to = w.SlotRange(s.To)
		return low + 1, to
	}
}

// Rows walks the stored slots and calls emit for every row of span, by window end, window start, key. The walk must cover SlotTimes;
// what lies outside is skipped. It keeps no more than the windows that are open at one slot: for tumbling and global
// windows a single row, for hopping and cumulative ones the keys of a window's length, for sessions those of two cells. emit must not
// keep the row. An error of emit ends the walk and is returned as it is.
//
// The walk may cover only some keys: the rows of other keys are not needed.
func (m *Maker) Rows(span Span, stored Stream, emit func(*Row) error) error {
	if m.Slots.Named && !m.Slots.Grouped {
		return m.selected(span, stored, emit)
	}
	k, s := m.newWalk(span, emit), m.Cells(stored)
	var b builder
	switch m.Window.Kind {
	case keyspace.Hopping:
		b = newHops(k)
	case keyspace.Cumulative:
		b = &growing{walk: k}
	case keyspace.Session:
		b = &sessions{walk: k, older: map[string]*run{}, newer: map[string]*run{}}
	default:
		one := &single{walk: k, cell: crdt.NewCell(k.schema)}
		if m.Total && span.EmptyKey && k.wanted(crdt.MaxTime) {
			one.open = true
			one.end = crdt.MaxTime
		}
		if m.Slots.Sorted {
			return build(newLeading(one, stored), stored)
		}
		if from, ok := s.(Parted); ok && slices.Contains(k.schema.Ops, crdt.OpDistinct) {
			parted := &partedSingle{single: one, Stream: s, from: from}
			return build(parted, parted)
		}
		b = one
	}
	return build(b, s)
}

// build gives all slots to a builder.
func build(b builder, s Stream) error {
	last := crdt.Slot{Time: crdt.MinTime}
	var key []byte
	for s.Next() {
		slot := s.Slot()
		if c := compareSlots(slot, last); c < 0 {
			return fmt.Errorf("make rows: %w", ErrOrder)
		}
		if err := b.add(slot, s.Cell()); err != nil {
			return err
		}
		key = append(key[:0], slot.Key...)
		last = crdt.Slot{Time: slot.Time, Key: key, Class: slot.Class}
	}
	if err := s.Err(); err != nil {
		return fmt.Errorf("make rows: %w", err)
	}
	return b.close()
}

func compareSlots(a, b crdt.Slot) int {
	if a.Time != b.Time {
		return cmp.Compare(a.Time, b.Time)
	}
	return cmp.Or(bytes.Compare(a.Key, b.Key), int(a.Class)-int(b.Class))
}

// builder assembles the slots of one kind of window.
type builder interface {
	add(slot crdt.Slot, cell []byte) error
	close() error
}

// walk turns a stream of cells into rows.
type walk struct {
	Maker
	span   Span // From is not below the horizon
	schema *crdt.Schema
	emit   func(*Row) error
	row    Row
	record []crdt.Value // of the row: key members, aggregates, derived values
	shown  []crdt.Value // the row's values, if the job has a Show
	more   []crdt.Parts // of the sets of the next row
	counts []int64      // by aggregate: the members of those of its sets that were counted elsewhere, or 0
	picked []crdt.Order
	events []Event

	lacks    lacks // of the present row
	overflow []int // its slots whose floats are out of range
	filtered bool  // having is not true of it
}

func (m *Maker) newWalk(span Span, emit func(*Row) error) *walk {
	k := &walk{Maker: *m, span: span, emit: emit, schema: m.Schema()}
	k.span.From = max(span.From, span.Horizon)
	k.record = make([]crdt.Value, m.Keys+len(m.Aggregates)+len(m.Derived))
	k.shown = make([]crdt.Value, len(m.Show))
	return k
}

// wanted reports whether a window that ends at end is in the span.
func (k *walk) wanted(end int64) bool { return end > k.span.From && end <= k.span.To }

// firstWanted returns the end of the first window after the span's beginning that a slice may feed.
func (k *walk) firstWanted(time int64, class uint16) int64 {
	first, _ := k.Window.Windows(time, class)
	if first <= k.span.From {
		return k.Window.NextEnd(k.span.From)
	}
	return first
}

func (k *walk) fold(into *crdt.Cell, cell []byte) error {
	if err := into.MergeEncoded(cell); err != nil {
		return fmt.Errorf("compute result rows: decode a partial aggregate: %w", err)
	}
	return nil
}

// make computes derive and having over a merged cell and hands the row on.
func (k *walk) make(start, end int64, key []byte, cell *crdt.Cell) error {
	keys := k.Keys
	if err := cutKey(k.record[:keys], key); err != nil {
		return fmt.Errorf("make rows: %w", err)
	}
	k.takeResults(cell, end)
	for i, n := range k.counts {
		if n > 0 {
			k.record[keys+i] = crdt.Int(n)
		}
	}
	clear(k.counts)
	if k.more != nil {
		if err := k.countParts(cell, k.record[keys:keys+len(k.Aggregates)]); err != nil {
			return err
		}
	}
	filtered, failure := k.derive()
	if k.span.Derived != nil && (k.Derived != nil || k.Having != nil || failure != nil) {
		k.span.Derived(key, end, failure)
	}
	k.filtered = filtered
	hidden := k.withhold(key, end) || filtered
	if hidden && !k.span.Hidden {
		return nil
	}
	values := k.record[keys:]
	if k.Show != nil {
		for i, at := range k.Show {
			k.shown[i] = values[at]
		}
		values = k.shown
	}
	k.row = Row{Start: start, End: end, Key: key, KeyValues: k.record[:keys:keys], Values: values, Revision: cell.Records, Hidden: hidden, Time: end - 1}
	if k.TellsEvents {
		k.row.Events = k.eventsOf(cell)
	}
	if k.timing.tellsTime || k.timing.tellsDue {
		k.timePicked(cell)
	}
	if k.timing.freezes && len(k.eventsOf(cell)) > 0 {
		k.row.Time = k.events[0][0]
	}
	return k.emit(&k.row)
}

// takeResults puts the results of a cell into the walk's record, and notes those that exceed a limit.
func (k *walk) takeResults(cell *crdt.Cell, end int64) {
	k.lacks.slots, k.overflow = k.lacks.slots[:0], k.overflow[:0]
	for i := range k.Aggregates {
		v := cell.Result(i)
		k.record[k.Keys+i] = v
		switch {
		case v.IsNull() && cell.Overflowed(i):
			k.lacks.add(k.Keys+i, TopKCut, nil)
		case v.IsNull() && !k.span.Lenient && cell.OutOfRange(i):
			k.overflow = append(k.overflow, k.Keys+i)
		case v.Kind() == crdt.KindList && cell.Cut(i):
			k.lacks.add(k.Keys+i, ListCut, nil)
		}
	}
	if len(k.lacks.slots) > 0 {
		k.span.Note(k.lacks.limit, end)
	}
}

// cutKey fills values with those of an encoded key, which must have no more.
func cutKey(values []crdt.Value, key []byte) (err error) {
	for i := range values {
		if values[i], key, err = crdt.CutKey(key); err != nil {
			return fmt.Errorf("read key: %w", err)
		}
	}
	if len(key) > 0 {
		return fmt.Errorf("decode a row's key: %w: corrupt job state: the key has more than %d values. Check the job with `watershed audit JOB --recount`", crdt.ErrKey, len(values))
	}
	return nil
}

// single makes rows of windows that are one slot each: tumbling and global ones.
type single struct {
	*walk
	open bool
	end  int64
	key  []byte
	cell *crdt.Cell
}

func (b *single) add(slot crdt.Slot, cell []byte) error {
	if b.open && (slot.Time != b.end || !bytes.Equal(slot.Key, b.key)) {
		if err := b.close(); err != nil {
			return err
		}
	}
	if !b.wanted(slot.Time) {
		return nil
	}
	if !b.open {
		b.open, b.end, b.key = true, slot.Time, append(b.key[:0], slot.Key...)
		b.cell.Reset()
	}
	return b.fold(b.cell, cell)
}

func (b *single) close() error {
	if !b.open {
		return nil
	}
	b.open = false
	return b.make(b.Window.Start(b.end), b.end, b.key, b.cell)
}
