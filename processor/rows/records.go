package rows

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/processor/record"
)

// Deduplication: a source's `unique`.
//
// Keeping the first or last record of each key, as ROW_NUMBER() = 1 does, is an aggregate instead; see rows.go and leading.go.
//
// Input: a topic, and an expression that gives each record an id.
//
// State: a slot for each record. Its name has the input, the event time and a hash of the id. So the duplicates of a record have the same slot
// key, in whichever region they arrive. The cell has the values of one of them, and the number of copies.
//
// Invariant: records with the same key, event time and id count once. The first in record order (crdt.Order) gives the values, and each copy
// raises the row's revision. If the copies are in different classes, the lowest class gives the values.
//
// Example: (count(), sum(v)) of one key and window, from the regions east and west.
//
//	input                              output
//	+east(1 ms, id=1, v=1)             +(1, 1)
//	+east(1 ms, id=1, v=20)            the same values, with a higher revision: this is a duplicate
//	+west(1 ms, id=1, v=4000)          the same values, with a higher revision: east sorts before west, so its copy counts
//	+west(2 ms, id=1, v=60000)         -(1, 1)  +(2, 60001)
//
// Path: the duplicates of one origin merge as their cells are stored. Records.Next merges those of different origins, with repeat. It serves
// folded.foldKey for aggregates (cells.go), Maker.selected for a select (selected.go), and takeNext for a join or OVER (scanslots.go).

// Records walks over slots that keep one record each, and gives a slot that several origins have once: with the record that comes first
// in record order, and with the Copies of all. Slots that differ in their class stay apart, unless they hold a row of a table.
type Records struct {
	// Slot and Cell are the current record's. They are valid until Next.
	Slot crdt.Slot
	Cell record.Cell

	from    Stream
	ahead   bool // from stands at a slot that was not given yet
	begun   bool
	bytes   []byte // of Cell
	sources record.Sources
	version Version
	err     error
}

// Reset begins a walk over s, at its next slot. It keeps the memory of the last walk.
func (r *Records) Reset(s Stream) { r.from, r.begun, r.err = s, false, nil }

// Next moves to the next record, and reports whether there is one.
func (r *Records) Next() bool {
	if !r.begun {
		r.begun, r.ahead = true, r.from.Next()
	}
	if !r.ahead || r.err != nil {
		return false
	}
	slot := r.from.Slot()
	r.Slot = crdt.Slot{Time: slot.Time, Class: slot.Class, Key: append(r.Slot.Key[:0], slot.Key...)}
	r.err = r.take()
	if r.err == nil && r.Cell.IsVersion() {
		r.err = r.mergeVersions()
		if HasRevision(&r.Cell) || hasPlace(&r.Cell) { // these are no part of the row's order
			r.Cell.Source = anySource
		}
		return r.err == nil
	}
	for r.ahead = r.from.Next(); r.ahead && r.err == nil; r.ahead = r.from.Next() {
		slot = r.from.Slot()
		if slot.Time != r.Slot.Time || slot.Class != r.Slot.Class || !bytes.Equal(slot.Key, r.Slot.Key) {
			break
		}
		r.err = r.repeat()
	}
	return r.err == nil
}

// mergeVersions reads all slots of a table's row, and makes the version that counts the current cell.
func (r *Records) mergeVersions() error {
	another := func() bool {
		r.ahead = r.from.Next()
		return r.ahead && r.from.Slot().Time == r.Slot.Time && bytes.Equal(r.from.Slot().Key, r.Slot.Key)
	}
	if !another() {
		return nil
	}
	r.version.Reset()
	err := r.version.Merge(r.Slot.Class, r.bytes)
	for more := true; more && err == nil; more = another() {
		err = r.version.Merge(r.from.Slot().Class, r.from.Cell())
	}
	if err == nil {
		r.Cell = *r.version.Cell()
	}
	return err
}

// take makes the stream's cell the current one.
func (r *Records) take() error {
	r.bytes = append(borrowed.Release(r.bytes), r.from.Cell()...)
	return r.Cell.Read(r.bytes)
}

// repeat merges the stream's cell into the current one.
func (r *Records) repeat() error {
	var other record.Cell
	if err := other.Read(r.from.Cell()); err != nil {
		return err
	}
	held, err := r.Order()
	if err != nil {
		return err
	}
	at, err := r.sources.Order(&other)
	copies := r.Cell.Copies + other.Copies
	if err == nil && at.Compare(held) < 0 {
		err = r.take()
	}
	r.Cell.Copies = copies
	return err
}

// Order returns the current record's place among all records.
func (r *Records) Order() (crdt.Order, error) { return r.sources.Order(&r.Cell) }

// Err returns what ended the walk, or nil.
func (r *Records) Err() error {
	if r.err != nil {
		return fmt.Errorf("read a record: %w", r.err)
	}
	return r.from.Err()
}
