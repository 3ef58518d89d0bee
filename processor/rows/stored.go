package rows

import (
	"bytes"
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/times"
)

// storedReader makes the rows of a stage with a plan.StoredInput.
type storedReader struct {
	*plan.StoredInput
	stage *plan.Stage
	table bool
	span  Span
	emit  func(*Row) error

	slots    *seeker
	records  Records
	bundle   record.Bundle
	patcher  Patcher
	versions *VersionReader // nil unless the input is Versioned
	texts    textBlocks
	values   []crdt.Value
	row      Row
}

// storedRecord is an event, or a version of a table's row.
type storedRecord struct {
	name, values []byte
	at           crdt.Order // only an event has a source and an offset
	copies       uint64
	deleted      bool
}

// ReadStored calls emit with a row for each record that a stage's plan.StoredInput has in a span, in the order of their slots. keys is
// nil for all, or sorted. emit must not keep the row, and its error is returned as it is.
func ReadStored(stage *plan.Stage, store Store, keys [][]byte, span Span, emit func(*Row) error) (err error) {
	r := &storedReader{StoredInput: stage.Stored, stage: stage, table: stage.Inputs[0].Table, span: span, emit: emit}
	r.patcher = NewPatcher(r.Holder, r.Input)
	r.row.Values = make([]crdt.Value, len(r.Columns))
	if r.Versioned() {
		r.versions = NewVersionReader(new(NewScanner(r.Holder, store)))
	}
	if FollowsSweeps(stage.Inputs) {
		store = sweptStore(store, stage.Inputs, new(Sweeps))
	}
	r.slots, err = newSeeker(store)
	if err != nil {
		return err
	}
	if keys == nil || len(stage.Key) == 1 { // a record's name alone does not find its bundle
		keys = [][]byte{nil}
	}
	for after, last := r.slotTimes(); after < last && r.slots.seek(after+1, keys[0]); {
		after = r.slots.least.at.Time
		for i := 0; i < len(keys) && after <= last; i++ {
			if err := r.readSlots(after, keys[i]); err != nil {
				return err
			}
		}
	}
	return r.slots.err
}

// slotTimes returns the range (after, last] of the slots to read.
func (r *storedReader) slotTimes() (after, last int64) {
	const beforeTables = SweepsTime - 1
	switch {
	case r.stage.Window.Kind != keyspace.Global:
		return max(r.span.From, r.span.Horizon), min(r.span.To, beforeTables)
	case r.span.To < crdt.MaxTime:
		return 0, 0
	case r.table, r.Holder.Window.Kind == keyspace.Global:
		return crdt.MaxTime - 1, crdt.MaxTime
	}
	return r.span.Horizon, beforeTables
}

// readSlots reads the slots of one time whose keys have a prefix.
func (r *storedReader) readSlots(time int64, prefix []byte) error {
	r.slots.seek(time, prefix)
	var last []byte
	for r.records.Reset(&within{seeker: r.slots, time: time, prefix: prefix}); r.records.Next(); {
		key := r.records.Slot.Key
		if bytes.Equal(key, last) { // a duplicate that came late has a slot of another class
			continue
		}
		last = append(last[:0], key...)
		r.slots.walkedPast(key)
		if err := r.readSlot(); err != nil {
			return err
		}
	}
	return r.records.Err()
}

func (r *storedReader) readSlot() error {
	_, name := record.Cut(r.records.Slot.Key)
	cell := &r.records.Cell
	switch input, _ := record.Head(name); {
	case r.versions != nil:
		return r.readVersion(name)
	case len(r.Holder.Inputs) > 1 && input != r.Input:
		return nil
	case cell.Members != nil:
		return r.readBundle(name)
	case r.table:
		if _, err := r.patcher.resolveIn(&r.span, r.records.Slot.Key, VersionsTime, cell); err != nil || Deletes(cell) {
			return err
		}
		return r.give(&storedRecord{name: name, values: cell.Values, copies: cell.Copies})
	}
	at, err := r.records.Order()
	if err != nil {
		return err
	}
	return r.give(&storedRecord{name: name, values: cell.Values, at: at, copies: cell.Copies})
}

// readVersion gives the row that the join finds at the slot's time. That may take values from other slots.
func (r *storedReader) readVersion(name []byte) error {
	key, time, err := CutVersionKey(r.records.Slot.Key)
	if err != nil {
		return err
	}
	r.versions.AsOf(key, time)
	version := r.versions.Current
	if r.versions.in.Err != nil || version == nil {
		return r.versions.in.Err
	}
	return r.give(&storedRecord{name: name, values: version.Values, at: crdt.Order{Time: time}, copies: r.records.Cell.Copies, deleted: Deletes(version)})
}

func (r *storedReader) readBundle(name []byte) error {
	b, member := &r.bundle, storedRecord{copies: 1}
	for b.Reset(name, r.records.Cell.Members); b.Next(); {
		member.name, member.values = b.AppendName(member.name[:0]), b.AppendValues(member.values[:0])
		source, offset, _ := record.Place(member.name)
		member.at = crdt.Order{Time: b.Time, Source: &source, Offset: offset}
		if err := r.give(&member); err != nil {
			return err
		}
	}
	return b.Err()
}

// give makes the row of a record of the current slot.
func (r *storedReader) give(s *storedRecord) error {
	row := &r.row
	members, _ := record.Cut(r.records.Slot.Key)
	row.Key = record.AppendName(append(row.Key[:0], members...), s.name)
	var errOfKey, errOfValues error
	row.KeyValues, errOfKey = r.stage.DecodeKey(r.texts.keep(row.Key))
	r.values, errOfValues = crdt.DecodeValues(r.values[:0], r.texts.keep(s.values))
	if err := cmp.Or(errOfKey, errOfValues); err != nil {
		return err
	}
	for i, c := range r.Columns {
		if c.Part == plan.StoredValue && !s.deleted && c.Item >= len(r.values) {
			return checkKept(len(r.values), c.Item+1)
		}
		row.Values[i] = r.valueOf(c, s)
	}
	plan.Fit(row.Values, r.stage.ValueColumns())
	row.End = r.records.Slot.Time
	if r.stage.Window.Kind == keyspace.Global {
		row.End = crdt.MaxTime
	}
	row.Start, row.Due, row.Revision = r.stage.Window.Start(row.End), row.End, s.copies
	return r.emit(row)
}

func (r *storedReader) valueOf(c plan.StoredColumn, s *storedRecord) crdt.Value {
	switch c.Part {
	case plan.StoredValue:
		if !s.deleted {
			return r.values[c.Item]
		}
	case plan.StoredTime:
		if times.InRange(s.at.Time) {
			return crdt.Text(times.Text(s.at.Time))
		}
	case plan.StoredDeleted:
		return crdt.Bool(s.deleted)
	case plan.StoredRegion:
		return r.texts.own(crdt.Text(string(s.at.Source.Region)))
	case plan.StoredPartition:
		return crdt.Int(int64(s.at.Source.Partition))
	case plan.StoredOffset:
		return crdt.Int(s.at.Offset)
	}
	return crdt.Null()
}
