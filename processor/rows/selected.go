package rows

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Select and union: a row for each record, without a join.
//
// Inputs: a topic, a table or an earlier stage; several of them in a union. Workers and relays have already evaluated where and select.
//
// State: a slot for each record. Its key is the row's key, which ends with the record's name. Its cell has the row's values.
//
// Invariant: each slot is one row, unless it holds the delete of a table's row.
//
// Example: a select from a topic, whose slots are in windows of 1 s. The watermark is at 2500 ms after the first record.
//
//	input                 output
//	+(2500 ms, x)         +(x) in [2000,3000), with the time 2500
//	+(2100 ms, y)         +(y) in [2000,3000), with the time 2100
//	+(100 ms, z), late    +(z) in [2000,3000), with the time 2000
//
// With `unique` or plan.Wiring.Timed, a late record is not moved to a later window.
//
// Path: Maker.Rows calls Maker.selected. Records.Next (records.go) merges the copies of each slot, and selection.make decodes its row.

// selection decodes slots into rows. It uses the same row and buffers for all of them.
type selection struct {
	*Maker
	table   bool // the slots hold the current versions of a table's rows
	row     Row
	event   [1]Event
	members []byte       // the last row's encoded key without its name; it is decoded again only if it changes
	record  []crdt.Value // the row's columns: those of the key, of which the name is the last, and then the values
	texts   textBlocks
}

// selected calls emit with the row of each slot in the span. The deleted rows of a table come only if the span asks for Hidden ones.
// Rows that another job has swept away, or that their database has truncated, count as deleted (sweeps.go).
func (m *Maker) selected(span Span, s Stream, emit func(*Row) error) error {
	b := selection{Maker: m, record: make([]crdt.Value, m.Keys, len(m.Columns))}
	b.table = len(m.Inputs) > 0 && m.Inputs[0].Table
	if FollowsSweeps(m.Inputs) {
		s = newSwept(s, m.Inputs, new(Sweeps))
	}
	var r Records
	patcher := NewPatcher(m.stage, 0)
	for r.Reset(m.Cells(s)); r.Next(); {
		if r.Slot.Time <= max(span.From, span.Horizon) || r.Slot.Time > span.To {
			continue
		}
		if _, err := patcher.resolveIn(&span, r.Slot.Key, r.Slot.Time, &r.Cell); err != nil {
			return fmt.Errorf("make rows: %w", err)
		}
		if !span.Hidden && b.deleted(&r) {
			continue
		}
		if err := b.make(&r); err != nil {
			return fmt.Errorf("make rows: %w", err)
		}
		if err := emit(&b.row); err != nil {
			return err
		}
	}
	if err := r.Err(); err != nil {
		return fmt.Errorf("make rows: %w", err)
	}
	return nil
}

// deleted reports whether the current slot says that a table has no such row.
func (b *selection) deleted(r *Records) bool { return b.table && Deletes(&r.Cell) }

// make sets b.row to the row of the current record. A deleted row is Hidden, and has its key and null values.
func (b *selection) make(r *Records) (err error) {
	members, name := record.Cut(r.Slot.Key)
	if name == nil {
		return fmt.Errorf("decode a row's key: %w: corrupt job state: the record identifier at the key's end is missing. Check the job with `watershed audit JOB --recount`", crdt.ErrKey)
	}
	if b.row.Key == nil || !bytes.Equal(members, b.members) {
		if err := cutKey(b.record[:b.Keys-1], members); err != nil {
			return err
		}
		plan.Fit(b.record[:b.Keys-1], b.Columns)
		b.members = append(b.members[:0], members...)
	}
	b.record[b.Keys-1] = record.Text(b.texts.keep(name))
	if b.deleted(r) {
		b.record = b.record[:len(b.Columns)]
		clear(b.record[b.Keys:])
	} else {
		b.record, err = crdt.DecodeValues(b.record[:b.Keys], b.texts.keep(r.Cell.Values))
	}
	if err != nil {
		return err
	}
	if len(b.record) != len(b.Columns) {
		return fmt.Errorf("%w: corrupt job state: a stored record has %d values, which does not match the job's columns. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, len(b.record)-b.Keys)
	}
	plan.Fit(b.record[b.Keys:], b.Columns[b.Keys:])
	start := b.row.Start
	if b.row.Key == nil || r.Slot.Time != b.row.End {
		start = b.Window.Start(r.Slot.Time)
	}
	b.row = Row{Start: start, End: r.Slot.Time, Key: r.Slot.Key, KeyValues: b.record[:b.Keys:b.Keys], Values: b.record[b.Keys:],
		Revision: r.Cell.Copies, Time: r.Cell.Time}
	// The next stage places the row by its Time. A table's row has no event time, so it gets its window's last millisecond.
	if b.table {
		b.row.Hidden, b.row.Time = b.deleted(r), b.row.End-1
	} else if !b.Slots.Parts {
		b.row.Time = max(b.row.Time, start) // a late record is in a later window than its time, which the next stage may have closed
	}
	if b.timing.tellsDue {
		b.row.Due = min(r.Cell.Due(), b.row.End)
	}
	if b.TellsEvents {
		return b.tellEvent(&r.Cell)
	}
	return nil
}
