package rows

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Cells returns the slots of a stage's rows, given those that are stored. It folds the records of a stage with `unique` into cells of
// aggregates, and takes the feeding shards out of a later stage's keys. Any other stream is returned as it is.
func (m *Maker) Cells(stored Stream) Stream {
	switch {
	case m.Slots.Parts && m.Window.Sliced():
		return &byClass{from: stripped{stored}}
	case m.Slots.Parts:
		return stripped{stored}
	case m.Slots.Dated:
		return undated{stored}
	case m.Slots.Grouped:
		f := &folded{inputs: m.Inputs, schema: m.Schema()}
		f.records.Reset(stored)
		f.ahead = f.records.Next()
		return f
	}
	return stored
}

// stripped gives a later stage's slots under the keys of their rows. The parts of a key follow each other, as those of origins do.
type stripped struct{ Stream }

// Slot implements Stream.
func (s stripped) Slot() crdt.Slot {
	slot := s.Stream.Slot()
	slot.Key, _, _ = keyspace.CutPart(slot.Key)
	return slot
}

// byClass sorts the slots of each key by class: they are stored by feeding shard first.
type byClass struct {
	from         Stream
	begun, ahead bool // ahead says that from stands at a slot that was not taken yet
	slot         crdt.Slot
	cells        []byte      // of the key
	parts        []classPart // of these, sorted
	at           int         // in parts
}

type classPart struct {
	class      uint16
	start, end int
}

// Next implements Stream.
func (b *byClass) Next() bool {
	if !b.begun {
		b.begun, b.ahead = true, b.from.Next()
	}
	b.at++
	if b.at < len(b.parts) {
		return true
	}
	if !b.ahead {
		return false
	}
	first := b.from.Slot()
	b.slot = crdt.Slot{Time: first.Time, Key: append(b.slot.Key[:0], first.Key...)}
	b.cells, b.parts, b.at = b.cells[:0], b.parts[:0], 0
	for ; b.ahead; b.ahead = b.from.Next() {
		slot, start := b.from.Slot(), len(b.cells)
		if slot.Time != b.slot.Time || !bytes.Equal(slot.Key, b.slot.Key) {
			break
		}
		b.cells = append(b.cells, b.from.Cell()...)
		b.parts = append(b.parts, classPart{slot.Class, start, len(b.cells)})
	}
	slices.SortFunc(b.parts, func(x, y classPart) int { return cmp.Compare(x.class, y.class) })
	return true
}

// Slot implements Stream.
func (b *byClass) Slot() crdt.Slot {
	return crdt.Slot{Time: b.slot.Time, Key: b.slot.Key, Class: b.parts[b.at].class}
}

// Cell implements Stream.
func (b *byClass) Cell() []byte { return b.cells[b.parts[b.at].start:b.parts[b.at].end] }

// Err implements Stream.
func (b *byClass) Err() error { return b.from.Err() }

// folded gives the records of each key and slot time as one cell of aggregates for each class. It holds only those cells.
//
// Of the copies of a record, that of the lowest class gives its values. Every copy raises the revision, but only in the windows of its
// own class: the earlier ones may be final.
type folded struct {
	records Records
	ahead   bool // records stands at one that was not folded yet
	inputs  []plan.Input
	schema  *crdt.Schema

	slot    crdt.Slot
	classes []classCell // of the key, ascending
	at      int         // in classes
	spare   []*crdt.Cell
	name    []byte // of the last record
	values  []crdt.Value
	encoded []byte
	err     error
}

type classCell struct {
	class uint16
	cell  *crdt.Cell
}

// Next implements Stream.
func (f *folded) Next() bool {
	f.at++
	if f.at >= len(f.classes) && !f.foldKey() {
		return false
	}
	f.slot.Class, f.encoded = f.classes[f.at].class, f.classes[f.at].cell.AppendTo(f.encoded[:0])
	return true
}

// reset forgets the cells of the last key.
func (f *folded) reset() {
	for _, c := range f.classes {
		c.cell.Reset()
		f.spare = append(f.spare, c.cell)
	}
	f.classes, f.at, f.name = f.classes[:0], 0, f.name[:0]
}

// foldKey folds the records of the next key, and reports whether there is one.
func (f *folded) foldKey() bool {
	f.reset()
	for r := &f.records; f.ahead && f.err == nil; f.ahead = r.Next() {
		key, name := record.Cut(r.Slot.Key)
		if len(f.classes) == 0 {
			f.slot = crdt.Slot{Time: r.Slot.Time, Key: append(f.slot.Key[:0], key...)}
		} else if r.Slot.Time != f.slot.Time || !bytes.Equal(key, f.slot.Key) {
			break
		}
		cell := f.cellOf(r.Slot.Class)
		cell.Touch(r.Cell.Time)
		cell.Records += r.Cell.Copies - 1
		if !bytes.Equal(name, f.name) {
			f.name, f.err = append(f.name[:0], name...), f.add(cell)
		}
	}
	return len(f.classes) > 0 && f.Err() == nil
}

func (f *folded) cellOf(class uint16) *crdt.Cell {
	i := 0
	for i < len(f.classes) && f.classes[i].class < class {
		i++
	}
	if i == len(f.classes) || f.classes[i].class != class {
		if len(f.spare) == 0 {
			f.spare = append(f.spare, crdt.NewCell(f.schema))
		}
		last := len(f.spare) - 1
		f.classes, f.spare = slices.Insert(f.classes, i, classCell{class, f.spare[last]}), f.spare[:last]
	}
	return f.classes[i].cell
}

// add gives the current record's values to the aggregates of its input.
func (f *folded) add(cell *crdt.Cell) error {
	at, err := f.records.Order()
	if err == nil {
		f.values, err = f.records.Cell.AppendValues(f.values[:0])
	}
	if err != nil {
		return fmt.Errorf("read a record: %w", err)
	}
	input := int(at.Source.Input)
	if input >= len(f.inputs) || len(f.values) != f.inputs[input].Aggregates {
		return fmt.Errorf("%w: corrupt job state: a stored record has %d values, which does not match the definition of the job's source number %d. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, len(f.values), input)
	}
	for i, v := range f.values {
		cell.Add(f.inputs[input].FirstAggregate+i, v, at)
	}
	return nil
}

// Slot implements Stream.
func (f *folded) Slot() crdt.Slot { return f.slot }

// Cell implements Stream.
func (f *folded) Cell() []byte { return f.encoded }

// Err implements Stream.
func (f *folded) Err() error { return cmp.Or(f.err, f.records.Err()) }
