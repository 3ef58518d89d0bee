package emission

import (
	"bytes"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	// pageWithin is about how long a batch spends on a repair, and so how long that delays new rows. A sink that wants few, large batches
	// gets pacedPageWithin.
	pageWithin      = 50 * time.Millisecond
	pacedPageWithin = time.Second
	// firstChunk is how many differences a page takes before it first looks at the clock, since a webhook takes long for each.
	firstChunk = 16
)

// page is the part of a pass's differences that one batch writes. It keeps them until the sink has committed, so a retry of the batch
// loses none.
type page struct {
	names   []repair.Name
	changes map[pageKey]rows.Change // of those that a sink which appends each row once is to hear of
	intact  map[pageKey]uint64      // of those that only some of the outlet's sinks are to get; see rows.Row.Intact
	copies  []emit.Held             // what a pass that copies frozen rows has in place of all these
	rows    int                     // that the last try has written of them
	reaches int64                   // the window end up to which no differences follow; crdt.MaxTime in the last page
	batch   cursor                  // of the last try, or zero if that did not have the page
}

// pageKey is a Name as the key of a map.
type pageKey struct {
	start, end int64
	key        string
}

// add adds a difference to the page.
func (p *page) add(e *repair.Entry) {
	p.names = append(p.names, e.Name)
	if p.changes == nil {
		p.changes, p.intact = map[pageKey]rows.Change{}, map[pageKey]uint64{}
	}
	if e.Revision != 0 {
		p.changes[pageKey{e.Start, e.End, string(e.Key)}] = onceChanges[e.Revision]
	}
	if e.Intact != 0 {
		p.intact[pageKey{e.Start, e.End, string(e.Key)}] = e.Intact
	}
}

// changeOf returns the Change that a row of the page is written with, if a sink of the outlet appends each row once.
func (p *page) changeOf(row *rows.Row) rows.Change {
	if change, ok := p.changes[pageKey{row.Start, row.End, string(row.Key)}]; ok {
		return change
	}
	return rows.Restated
}

// in reports whether the page is in the batch with a cursor.
func (p *page) in(c cursor) bool {
	return p.batch.N > 0 && p.batch.N == c.N && p.batch.Index == c.Index
}

// repair ends a batch with the next page of a pass. The batch has sent all dirty rows, so no later one repeats a row of the page.
func (w *writer) repair(snap *shard.Snapshot, p *pass, full int64) error {
	e := p.r.e
	within := e.pageWithin
	if _, paced := w.outlet.Sink().(emit.MinInterval); paced {
		within = pacedPageWithin
	}
	deadline := e.now().Add(within)
	before := w.sent
	w.watchers, w.fills = nil, p.restatement == nil && p.fills()
	if x := p.restatement; x != nil && x.Frozen {
		return w.copyFrozen(snap, p)
	}
	for done := 0; done == 0 || (p.left.More() && e.now().Before(deadline)); done = len(p.page.names) {
		for want := done + min(max(done, e.firstChunk), batchRows); len(p.page.names) < want && p.left.More(); {
			next, err := p.left.Next()
			if err != nil {
				p.err, p.left = err, nil
				return err
			}
			p.page.add(&next)
		}
		due := lists.Filter(p.page.names[done:], func(n repair.Name) bool { return holds(w.g, &n) && !p.sent.has(&n) })
		if err := w.restate(snap, due, full); err != nil {
			return fmt.Errorf("repair: %w", err)
		}
		if !p.left.More() {
			break
		}
	}
	p.page.rows = w.sent - before
	p.page.reaches = crdt.MaxTime
	if p.left.More() {
		p.page.reaches = p.reached
		if last := p.page.names[len(p.page.names)-1].End; last < crdt.MaxTime {
			p.page.reaches = min(last-1, p.g.Outbox.Partial)
		}
	}
	if err := w.sweepPage(p); err != nil {
		return err
	}
	p.page.batch = w.cursor
	return nil
}

// restate sends rows as they are now, and retracts those that the shard does not show.
func (w *writer) restate(snap *shard.Snapshot, names []repair.Name, full int64) (err error) {
	for n := 0; len(names) > 0 && err == nil; names = names[n:] {
		n = 1
		if w.g.Spec.Window.Kind == keyspace.Session {
			err = w.restateSession(snap, names[0], full)
			continue
		}
		for n < len(names) && names[n].End == names[0].End && names[n].Start == names[0].Start {
			n++
		}
		err = w.restateWindow(snap, names[:n], full)
	}
	if err != nil {
		return err
	}
	return w.write()
}

// restateWindow is restate for sorted keys of one window, which may be none of this generation's.
func (w *writer) restateWindow(snap *shard.Snapshot, names []repair.Name, full int64) error {
	start, end := names[0].Start, names[0].End
	span := outbox.SpanOf(end-1, min(end, outbox.GlobalEnd))
	span.Hidden = true
	retractBefore := func(row *rows.Row) (err error) {
		for ; len(names) > 0 && (row == nil || bytes.Compare(names[0].Key, row.Key) < 0) && err == nil; names = names[1:] {
			err = w.retractName(names[0], 0)
		}
		return err
	}
	err := snap.RowsOfKeys(w.g.StageView, lists.Map(names, func(n repair.Name) []byte { return n.Key }), span, func(row *rows.Row) error {
		if row.Start != start || row.End != end {
			return nil
		}
		if err := retractBefore(row); err != nil || len(names) == 0 || !bytes.Equal(names[0].Key, row.Key) {
			return err
		}
		names = names[1:]
		return w.restateRow(*row, full)
	})
	if err != nil {
		return err
	}
	return retractBefore(nil)
}

func (w *writer) restateSession(snap *shard.Snapshot, n repair.Name, full int64) error {
	var now *rows.Row
	err := snap.SessionOver(w.g.StageView, n.Key, n.End, rows.Span{Hidden: true}, func(row *rows.Row) error {
		now = row.Clone()
		return nil
	})
	switch {
	case err != nil:
		return err
	case now == nil || now.Start > n.Start || now.End < n.End:
		return w.retractName(n, 0)
	case now.Start < n.Start || now.End > n.End:
		return w.retractName(n, now.Revision)
	}
	return w.restateRow(*now, full)
}

// retractName retracts a row that the shard does not have.
func (w *writer) retractName(n repair.Name, revision uint64) error {
	values, err := w.g.Spec.DecodeKey(n.Key)
	if err != nil {
		return fmt.Errorf("decode the key %x of a row in the sink's target: %w", n.Key, err)
	}
	return w.restateRow(rows.Row{Start: n.Start, End: n.End, Key: n.Key, KeyValues: values, Revision: revision, Hidden: true}, crdt.MaxTime)
}

func (w *writer) restateRow(row rows.Row, full int64) error {
	row.Hidden = row.Hidden || belowCount(w.g.Spec, &row)
	_, shown := w.g.Outbox.PlannedRelease().Times()
	switch {
	case row.Hidden:
	case row.Complete && row.End > full: // it comes with its window
		return nil
	case w.g.Delivery.Holds && row.Due > shown:
		return nil
	}
	if w.g.Delivery.Once {
		row.Change = w.pass.page.changeOf(&row)
	}
	row.Intact = w.pass.page.intact[pageKey{row.Start, row.End, string(row.Key)}]
	row.ForMoved = w.pass.restatement != nil
	return w.putAny(row)
}

// sweepPage sweeps the windows that a page completes. Rows came over many batches, so the sweep ranks below them all: at the pending repair, or at
// the beginning of the epoch if the pass has left rows of this epoch as it found them. A clock ranks it at the beginning of the pass.
func (w *writer) sweepPage(p *pass) error {
	if !p.sweeps() {
		return nil
	}
	was := &p.g.Outbox
	revision := uint64(1)
	if p.tick > 0 {
		revision = p.tick + was.Count*outbox.RevisionStep
	} else if p.unread {
		revision = p.base + was.PendingRepair.Asked + was.Count*outbox.RevisionStep
	}
	last := was.Partial
	if p.restates { // the topic that is gone may have had windows that are still open here
		last = outbox.GlobalEnd
	}
	for after, upTo := range was.Share.Assignment(w.g.ID).Undivided().Stretches(w.g.ID) {
		after = max(after, p.reached, w.g.Horizon)
		upTo = min(upTo, p.page.reaches, last)
		if after >= upTo {
			continue
		}
		span := outbox.SpanOf(after, upTo)
		if err := w.gather(emit.NewSweep(w.g.Spec, span.From, span.To, revision)); err != nil {
			return err
		}
		if err := w.write(); err != nil {
			return err
		}
	}
	return nil
}
