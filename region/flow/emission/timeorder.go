package emission

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A batch finds its rows in the order of their names. Where plan.SortsBatches, topics are to get them in the order of their
// events. A batch may be far larger than memory, so it sorts only their names, on disk if need be, and then reads the rows again.

// rereadBytes is about the size of the rows that are read again at once.
const rereadBytes = 4 * bufferStep

// timedRow is what a batch keeps of a row that it has decided to send.
type timedRow struct {
	end              int64
	event            rows.Event
	key              []byte
	size             int
	revision, intact uint64
	change           rows.Change
}

func timedRowOf(row *rows.Row) timedRow {
	t := timedRow{end: row.End, event: rows.Event{row.Time}, key: row.Key, size: row.Size(), revision: row.Revision, intact: row.Intact, change: row.Change}
	if len(row.Events) > 0 {
		t.event = row.Events[0]
	}
	return t
}

// entry returns the row as a repair.Sorter takes it, and timedRowIn reverses that. A pair goes by its later record, as it would if each
// had a batch of its own.
func (t timedRow) entry() *repair.Entry {
	key := append(t.event.AppendTo(make([]byte, 0, rows.EventSize+len(t.key))), t.key...)
	name := repair.Name{Start: max(t.event[0], t.event[2]), End: t.end, Key: key}
	return &repair.Entry{Name: name, Sum: uint64(t.size), Revision: t.revision, Intact: t.intact, Epoch: uint64(t.change)}
}

func timedRowIn(e *repair.Entry) timedRow {
	return timedRow{end: e.End, event: rows.ReadEvent(e.Key), key: e.Key[rows.EventSize:], size: int(e.Sum),
		revision: e.Revision, intact: e.Intact, change: rows.Change(e.Epoch)}
}

func byTime(a, b *repair.Entry) int {
	if order := cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.Start, b.Start)); order != 0 {
		return order
	}
	return bytes.Compare(a.Key, b.Key)
}

// postpone moves the gathered rows to the sorter. Retractions stay, since there is nothing to read again.
func (w *writer) postpone() error {
	kept := 0
	for i := range w.rows {
		if row := &w.rows[i]; row.Hidden {
			w.rows[kept] = *row
			kept++
		} else if err := w.postponed.Add(timedRowOf(row).entry()); err != nil {
			return fmt.Errorf("sort the rows of a batch by time: %w", err)
		}
	}
	clear(w.rows[kept:])
	w.rows = w.rows[:kept]
	w.steps.Step()
	return nil
}

// writeAll writes what is gathered, and what was postponed. Later rows of the batch are not sorted.
func (w *writer) writeAll(snap *shard.Snapshot) error {
	if err := w.write(); err != nil || w.postponed == nil {
		return err
	}
	sorter := w.postponed
	w.postponed = nil
	var run []timedRow // of one window
	size := 0
	err := sorter.Drain(func(e *repair.Entry) (err error) {
		if len(run) > 0 && (e.End != run[0].end || len(run) == batchRows || size > rereadBytes) {
			err = w.sendTimed(snap, run)
			run, size = run[:0], 0
		}
		run = append(run, timedRowIn(e))
		size += run[len(run)-1].size
		return err
	})
	if err == nil && len(run) > 0 {
		err = w.sendTimed(snap, run)
	}
	if err != nil {
		return fmt.Errorf("write the rows of a batch in time order: %w", err)
	}
	return w.handOver()
}

// sendTimed reads some rows of one window in the order of their keys, and gathers them in their own.
func (w *writer) sendTimed(snap *shard.Snapshot, run []timedRow) error {
	keys := make([][]byte, len(run))
	for i := range run {
		keys[i] = run[i].key
	}
	slices.SortFunc(keys, bytes.Compare)
	found := make(map[string]*rows.Row, len(run))
	end := min(run[0].end, outbox.GlobalEnd)
	err := snap.RowsOfKeys(w.g.StageView, keys, outbox.SpanOf(end-1, end), func(row *rows.Row) error {
		found[string(row.Key)] = row.Clone()
		return nil
	})
	if err != nil {
		return err
	}
	for _, t := range run {
		row := found[string(t.key)]
		if row == nil {
			return fmt.Errorf("internal error: a snapshot has lost the row %x", t.key)
		}
		row.Revision, row.Intact, row.Change = t.revision, t.intact, t.change
		if w.keep(*row); w.full() {
			if err := w.handOver(); err != nil {
				return err
			}
		}
	}
	return nil
}
