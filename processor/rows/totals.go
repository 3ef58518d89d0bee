package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Totals knows what the slots of some keys add up to, in the view that is read.
type Totals interface {
	// Of returns a key's total, or nil if its slots have to be read.
	Of(key []byte) (*crdt.Total, error)
	// Costly is told of a key whose slots are worth a total. It must not keep the key.
	Costly(key []byte)
}

// costlyBytes is how much the cells of a costly key weigh, with slotWeight more for each.
const costlyBytes, slotWeight = 16 << 10, 64

// KeepsTotals reports whether the stage's slots only grow until they expire, and the cost of reading a row grows with them.
func (m *Maker) KeepsTotals() bool {
	distinct := slices.ContainsFunc(m.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpDistinct })
	return m.Window.Kind == keyspace.Global && !m.Slots.Parts && len(m.Aggregates) > 0 && (m.Slots.Grouped || distinct)
}

// RowsWithTotals is Rows for a stage that KeepsTotals. It skips the slots of the keys that have one.
func (m *Maker) RowsWithTotals(span Span, stored Stream, totals Totals, emit func(*Row) error) error {
	s := &untilTotal{Stream: stored, slots: m.Slots, totals: totals}
	// The stream may stop in the middle of a key that turns out costly. Nobody hears of the row that its first slots make.
	whole := span
	whole.Derived = func(key []byte, end int64, failure error) {
		if span.Derived != nil && !s.stoppedAt(key) {
			span.Derived(key, end, failure)
		}
	}
	emitWhole := func(row *Row) error {
		if s.stoppedAt(row.Key) {
			return nil
		}
		return emit(row)
	}
	for {
		if err := m.Rows(whole, s, emitWhole); err != nil || !s.stopped {
			return err
		}
		if err := m.RowOfTotal(span, s.key, s.total, emit); err != nil {
			return err
		}
		if m.Slots.Grouped || m.Slots.Dated {
			skipTo(stored, crdt.Slot{Time: crdt.MaxTime, Key: record.AppendEnd(s.key)})
		}
		s.stopped = false
	}
}

// RowOfTotal is Rows for one key, given its total.
func (m *Maker) RowOfTotal(span Span, key []byte, t *crdt.Total, emit func(*Row) error) error {
	k := m.newWalk(span, emit)
	k.counts = slices.Clone(t.Counts)
	one := single{walk: k, cell: crdt.NewCell(k.schema)}
	if err := one.add(crdt.Slot{Time: crdt.MaxTime, Key: key}, t.Cell); err != nil {
		return err
	}
	return one.close()
}

// untilTotal is the stream of the slots up to the next key that has a total, or gets one.
type untilTotal struct {
	Stream
	slots  plan.Keys
	totals Totals

	begun   bool
	key     []byte      // of the last slot
	total   *crdt.Total // of that key
	weight  int         // of its slots so far
	stopped bool        // at one of its slots
	err     error
}

// Next implements Stream.
func (s *untilTotal) Next() bool {
	for !s.stopped && s.err == nil && s.Stream.Next() {
		if key := s.slots.UserKey(s.Slot().Key); !s.begun || !bytes.Equal(key, s.key) {
			s.begun = true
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
	s.total, s.err = s.totals.Of(s.key)
	s.stopped = s.total != nil
}

func (s *untilTotal) stoppedAt(key []byte) bool { return s.stopped && bytes.Equal(key, s.key) }

func (s *untilTotal) weigh() {
	cell, parts := s.CellInParts()
	s.weight += slotWeight + len(cell)
	if s.weight >= costlyBytes || parts != nil {
		s.totals.Costly(s.key)
		s.ask()
	}
}

// CellInParts implements Parted.
func (s *untilTotal) CellInParts() ([]byte, crdt.Parts) { return CellInParts(s.Stream) }

// Err implements Stream.
func (s *untilTotal) Err() error { return cmp.Or(s.err, s.Stream.Err()) }

// gatheredBytes is how much of a set's parts AddUp merges at once. A single part has members for most blocks of a running set.
const gatheredBytes = 2 << 20

// AddUp returns the sum of one key's slots. It gives up, and returns nil, as soon as that no longer fits.
func (m *Maker) AddUp(stored Stream, fits func(bytes int) bool) (*crdt.Running, error) {
	sum := crdt.NewRunning(m.Schema())
	gathered := crdt.NewCell(m.Schema())
	cells := m.Cells(stored)
	for cells.Next() {
		cell, parts := CellInParts(cells)
		err := sum.MergeEncoded(cell)
		for part := 0; parts != nil && part < crdt.SetParts && err == nil && fits(sum.Size()); part++ {
			if cell, err = parts(part); cell != nil && err == nil {
				err = gathered.MergeEncoded(cell)
			}
			if err == nil && (gathered.Size() >= gatheredBytes || part == crdt.SetParts-1) {
				err = sum.MergeEncoded(gathered.AppendTo(nil))
				gathered.Reset()
			}
		}
		if err != nil || !fits(sum.Size()) {
			return nil, err
		}
	}
	return sum, cells.Err()
}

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

// Of returns the cell that some records of one key add to its total. It returns nil if one takes the place of a copy that has counted
// differently, which no cell can undo.
func (g *Gains) Of(records []crdt.Delta) ([]byte, error) {
	sum := crdt.NewCell(g.fold.schema)
	added := &g.fold.records
	for _, d := range records {
		if err := added.Cell.Read(d.Cell); err != nil {
			return nil, err
		}
		sum.Records += added.Cell.Copies
		g.stored.seek(d.Slot.Time, d.Slot.Key)
		g.held.Reset(&within{seeker: g.stored, time: d.Slot.Time, prefix: d.Slot.Key})
		repeats := g.held.Next()
		g.stored.passed(d.Slot.Key)
		if repeats {
			if displaces, err := g.displaces(added); displaces || err != nil {
				return nil, err
			}
		} else if err := cmp.Or(g.held.Err(), g.fold.add(sum)); err != nil {
			return nil, err
		}
	}
	return sum.AppendTo(nil), g.held.Err()
}

// displaces reports whether a repeat comes before the copy that is held, and that can show in the row.
func (g *Gains) displaces(repeat *Records) (bool, error) {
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
