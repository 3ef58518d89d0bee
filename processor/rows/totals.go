package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Totals knows what the slots of some keys add up to, in the view that is read.
type Totals interface {
	// Of returns a key's total in the window with an end, or nil if its slots have to be read.
	Of(end int64, key []byte) (*Total, error)
	// Costly is told of a key whose slots in a window are worth a total. It must not keep the key.
	Costly(end int64, key []byte)
}

const (
	// costlyBytes is how much the cells of a key weigh, with slotWeight more for each, when any read gives it a total at once.
	costlyBytes, slotWeight = 16 << 10, 128
	// activeBytes is the weight from which a key that is read by name gets a total, if it is read again.
	activeBytes = 1 << 10
	// manySlices is the number of slices from which a window costs more to read than to keep.
	manySlices = 12
)

// KeepsTotals reports whether the cost of reading a row grows with the stage's slots, and Accumulators can take their place.
// Sessions get theirs through Stretches.
func (m *Maker) KeepsTotals() bool {
	if len(m.Aggregates) == 0 || m.Window.Kind == keyspace.Session || m.Slots.Sorted || (m.Slots.Parts && m.Slots.Named) {
		return false
	}
	return m.ManySlices() || m.Slots.Grouped || m.Slots.Dated || m.hasSets()
}

// ManySlices reports whether the windows are sliced, and so long that all keys are worth a total.
func (m *Maker) ManySlices() bool {
	return m.Window.Sliced() && m.Window.Size/m.Window.Every >= manySlices
}

func (m *Maker) hasSets() bool {
	return slices.ContainsFunc(m.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpDistinct })
}

// RowsWithTotals is Rows for tumbling or global windows that keep totals. It skips the slots of the keys that have one. keyed says that
// the stream has only keys that the reader has named.
func (m *Maker) RowsWithTotals(span Span, stored Stream, totals Totals, keyed bool, emit func(*Row) error) error {
	s := &untilTotal{Stream: stored, slots: m.Slots, totals: totals, keyed: keyed}
	ofTotals := m.NewTotalRows(span, emit)
	// The stream may stop in the middle of a key that turns out costly. Nobody hears of the row that its first slots make.
	whole := span
	whole.Derived = func(key []byte, end int64, failure error) {
		if span.Derived != nil && !s.stoppedAt(end, key) {
			span.Derived(key, end, failure)
		}
	}
	whole.Withheld = func(w Withheld) {
		if !s.stoppedAt(w.End, w.Key) {
			span.Withhold(w)
		}
	}
	emitWhole := func(row *Row) error {
		if s.stoppedAt(row.End, row.Key) {
			return nil
		}
		return emit(row)
	}
	for {
		if err := m.Rows(whole, s, emitWhole); err != nil || !s.stopped {
			return err
		}
		if err := ofTotals.Make(s.end, KeyTotal{s.key, s.total}); err != nil {
			return err
		}
		if m.Slots.Grouped || m.Slots.Dated {
			skipTo(stored, crdt.Slot{Time: s.end, Key: record.AppendEnd(s.key)})
		}
		s.stopped = false
		whole.EmptyKey = false // a stage without a key has had its row
	}
}

// untilTotal is the stream of the slots up to the next key that has a total, or gets one.
type untilTotal struct {
	Stream
	slots  plan.Keys
	totals Totals
	keyed  bool

	begun   bool
	end     int64  // of the last slot
	key     []byte // likewise
	total   *Total // of that key
	weight  int    // of its slots so far
	stopped bool   // at one of its slots
	err     error
}

// Next implements Stream.
func (s *untilTotal) Next() bool {
	for !s.stopped && s.err == nil && s.Stream.Next() {
		if key := s.slots.UserKey(s.Slot().Key); !s.begun || s.Slot().Time != s.end || !bytes.Equal(key, s.key) {
			s.begun, s.end = true, s.Slot().Time
			s.key = append(s.key[:0], key...)
			s.weight = 0
			s.ask()
		}
		if s.total == nil && s.err == nil && s.weight < costlyBytes {
			s.weigh()
		}
		if s.total == nil && s.err == nil {
			return true
		}
	}
	return false
}

func (s *untilTotal) ask() {
	s.total, s.err = s.totals.Of(s.end, s.key)
	s.stopped = s.total != nil
}

func (s *untilTotal) stoppedAt(end int64, key []byte) bool {
	return s.stopped && end == s.end && bytes.Equal(key, s.key)
}

func (s *untilTotal) weigh() {
	cell, parts := s.CellInParts()
	light := s.weight < activeBytes
	s.weight += slotWeight + len(cell)
	switch {
	case s.weight >= costlyBytes || parts != nil:
		s.totals.Costly(s.end, s.key)
		s.ask()
	case s.keyed && light && s.weight >= activeBytes:
		s.totals.Costly(s.end, s.key)
	}
}

// CellInParts implements Parted.
func (s *untilTotal) CellInParts() ([]byte, crdt.Parts) { return CellInParts(s.Stream) }

// Err implements Stream.
func (s *untilTotal) Err() error { return cmp.Or(s.err, s.Stream.Err()) }

// Gains works out what new records add to the totals of a stage with `unique`.
type Gains struct {
	stored  *seeker
	ordered bool // an aggregate goes by the order of records
	held    Records
	fold    folded
}

// NewGains returns the Gains over the slots that were there before the records.
func (m *Maker) NewGains(before Store) (*Gains, error) {
	stored, err := newSeeker(before)
	ordered := slices.ContainsFunc(m.Aggregates, func(a plan.Aggregate) bool {
		return a.Op.Spec().Picks != aggregate.NoRecord || a.Op.Spec().Takes.Ranks()
	})
	return &Gains{stored: stored, ordered: ordered, fold: folded{inputs: m.Inputs, schema: m.Schema()}}, err
}

// Of returns the cells that some records of one key and slot time add to its total, one for each class. It returns nil if one takes the
// place of a copy that has counted differently, which no cell can undo.
func (g *Gains) Of(records []crdt.Delta) ([]crdt.Delta, error) {
	g.fold.reset()
	added := &g.fold.records
	for i, d := range records {
		if err := added.Cell.Read(d.Cell); err != nil {
			return nil, err
		}
		sum := g.fold.cellOf(d.Slot.Class)
		sum.Touch(added.Cell.Time)
		sum.Records += added.Cell.Copies - 1
		if i > 0 && bytes.Equal(d.Slot.Key, records[i-1].Slot.Key) { // a copy in a later class
			continue
		}
		g.stored.seek(d.Slot.Time, d.Slot.Key)
		g.held.Reset(&within{seeker: g.stored, time: d.Slot.Time, prefix: d.Slot.Key})
		repeats := g.held.Next()
		g.stored.walkedPast(d.Slot.Key)
		if repeats {
			if displaces, err := g.displaces(added, d.Slot.Class); displaces || err != nil {
				return nil, err
			}
		} else if err := cmp.Or(g.held.Err(), g.fold.add(sum)); err != nil {
			return nil, err
		}
	}
	return lists.Map(g.fold.classes, func(c classCell) crdt.Delta {
		return crdt.Delta{Slot: crdt.Slot{Time: records[0].Slot.Time, Class: c.class}, Cell: c.cell.AppendTo(nil)}
	}), g.held.Err()
}

// displaces reports whether a repeat comes before the copy that is held, and that can show in the row.
func (g *Gains) displaces(repeat *Records, class uint16) (bool, error) {
	if class != g.held.Slot.Class {
		return class < g.held.Slot.Class, nil
	}
	if !g.ordered && bytes.Equal(repeat.Cell.Values, g.held.Cell.Values) {
		return false, nil
	}
	held, err := g.held.Order()
	if err != nil {
		return false, err
	}
	at, err := repeat.Order()
	return err == nil && at.Compare(held) <= 0, err
}
