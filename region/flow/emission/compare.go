package emission

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// An outlet that is Compared has the rows of the state at its last batch. Every replica keeps that view while anything has changed since.
// So before a batch writes its rows, it looks each one up there, and tells the sinks how it differs.

// origin says why a batch includes the rows in its buffer.
type origin uint8

const (
	fromScan     origin = iota // in the windows of its plan
	fromMarks                  // by their marks
	fromCalendar               // by their Due
	fromRepair                 // by a repair, which sets their Change
)

// enter writes what is gathered, if the next rows have another origin and that matters.
func (w *writer) enter(next origin) (err error) {
	if w.past != nil && next != w.origin {
		err = w.write()
	}
	w.origin = next
	return err
}

// sendCompared is send for an outlet that is Compared. It reads the state at the plan if it can, since that is the view which the other
// replicas will take for what the sink has.
func (w *writer) sendCompared(present *shard.Snapshot) (err error) {
	snap, doubts := present.Planned(w.g), false
	if snap == nil {
		snap, doubts = present, w.exposed // an earlier try may have shown the rows of any state since the plan
	} else {
		defer func() { err = errors.Join(err, snap.Close()) }()
	}
	if snap == present && !doubts {
		if err := snap.KeepPlanned(w.g); err != nil {
			return fmt.Errorf("retain the shard snapshot for a sink batch: %w", err)
		}
	}
	w.index = snap.Index
	w.g = asOf(w.g, snap.Generation(w.g.ID).Result())
	return w.sendAfter(snap, doubts)
}

// sendAfter is send with what the shard has carried since the last batch, and with that batch's view if the outlet is Compared.
func (w *writer) sendAfter(snap *shard.Snapshot, doubts bool) (err error) {
	end := snap.UseChangeCache(w.g)
	defer func() { err = errors.Join(err, end()) }()
	if !w.g.Delivery.Compared {
		return w.send(snap)
	}
	past, err := snap.Sent(snap.Generation(w.g.ID).For(w.g.Outbox.Outlet))
	if err != nil {
		return fmt.Errorf("read the shard snapshot of the last sink batch: %w", err)
	}
	defer func() { err = errors.Join(err, past.Close()) }()
	stage := *past.Stage
	stage.Delivery, stage.Carried = w.g.Delivery, w.g.Carried
	past.Stage, past.Exact = &stage, past.Exact && !doubts
	w.past, w.present = &past, snap
	if w.lacksUpserts() {
		return errUpsertsUnread
	}
	w.rebuilds = !w.calendar.covers(&w.g.Outbox, w.g.Outbox.PlannedRelease().Shown)
	w.calendar.follows = outboxVersion{} // until this batch has kept it
	if err := w.send(snap); err != nil {
		return err
	}
	w.keepCalendar()
	return nil
}

// compare sets the Change of the gathered rows, and drops those that no sink is to get.
func (w *writer) compare() error {
	if w.past == nil || (w.origin == fromMarks && w.comparesMarks()) || (len(w.rows) == 1 && emit.IsSweep(&w.rows[0])) {
		return nil
	}
	kept := 0
	keep := func(row, old *rows.Row) error {
		sends, err := w.judge(row, old)
		if sends {
			w.rows[kept] = *row
			kept++
		}
		return err
	}
	for left := w.rows; len(left) > 0; {
		run := left[:runLength(left)]
		left = left[len(run):]
		if err := w.lookBack(run, keep); err != nil {
			return fmt.Errorf("compare current rows with those already written to the sink: %w", err)
		}
	}
	clear(w.rows[kept:])
	w.rows = w.rows[:kept]
	return nil
}

// runLength returns how many of the first rows are of one window, and in the order of their keys.
func runLength(list []rows.Row) int {
	n := 1
	for n < len(list) && list[n].End == list[0].End && bytes.Compare(list[n-1].Key, list[n].Key) < 0 {
		n++
	}
	return n
}

// lookBack calls each with every row of a run in turn, and with the version that the sink has, or nil. each must not keep that version.
func (w *writer) lookBack(run []rows.Row, each func(row, old *rows.Row) error) error {
	_, shown := w.g.Outbox.Release.Times()
	err := w.pastRows(run, func(old *rows.Row) error {
		for ; len(run) > 0 && bytes.Compare(run[0].Key, old.Key) < 0; run = run[1:] {
			if err := each(&run[0], nil); err != nil {
				return err
			}
		}
		isOfRun := len(run) > 0 && bytes.Equal(run[0].Key, old.Key) && old.Start == run[0].Start && old.End == run[0].End
		if !isOfRun || (w.g.Delivery.Holds && old.Due > shown) || belowCount(w.g.Spec, old) {
			return nil
		}
		row := &run[0]
		run = run[1:]
		return each(row, old)
	})
	for i := 0; i < len(run) && err == nil; i++ {
		err = each(&run[i], nil)
	}
	return err
}

// onlyUpserts reports whether a row that is certain to differ is sent alike whatever version the sinks have.
func (w *writer) onlyUpserts() bool {
	return !w.g.Delivery.Once && !w.g.Delivery.Holds && !w.g.Plan.Expires()
}

// pastRows calls each with the rows that the last batch's view has for the keys of a run, as far as they can matter. A row
// that is certain to differ from its version there is Corrected instead.
func (w *writer) pastRows(run []rows.Row, each func(*rows.Row) error) error {
	end := min(run[0].End, outbox.GlobalEnd)
	if w.origin == fromRepair || end > w.g.Outbox.Partial {
		return nil
	}
	_, shown := w.g.Outbox.Release.Times()
	var differs func(key []byte) bool
	body := w.g.Spec.Aggregation()
	if w.origin == fromMarks && w.onlyUpserts() && body.Having == nil && body.Trigger.Count == 0 { // each earlier row was sent
		differs = w.present.CertainToDiffer(*w.past, w.g.StageView)
	}
	keys := make([][]byte, 0, len(run))
	for i := range run {
		if differs != nil && !run[i].Hidden && differs(run[i].Key) {
			run[i].Change = rows.Corrected
			continue
		}
		// The Due of a row that is not stored never changes, and what its marks change is known already.
		if w.g.Spec.Computed == nil || (w.origin != fromMarks && !(w.g.Delivery.Holds && run[i].Due > shown)) {
			keys = append(keys, run[i].Key)
		}
	}
	if w.g.Spec.Window.Kind != keyspace.Session && len(keys) > 0 {
		return w.past.RowsOfKeys(w.past.Stage, keys, outbox.SpanOf(end-1, end), each)
	}
	for _, key := range keys {
		if err := w.past.SessionOver(w.past.Stage, key, end, rows.Span{}, each); err != nil {
			return err
		}
	}
	return nil
}

// judge sets the Change of a row, given the version that the sink has, and reports whether the batch sends the row.
func (w *writer) judge(row, old *rows.Row) (sends bool, err error) {
	o, d := &w.g.Outbox, w.g.Delivery
	if w.origin == fromRepair {
		return w.leaveToSiblings(row, nil), nil
	}
	if old != nil && w.g.Frozen(old) { // the sink may have an earlier version
		old = nil
	}
	if (d.Holds && !w.due(row, old)) || !w.leaveToSiblings(row, old) {
		return false, nil
	}
	switch {
	case w.origin == fromMarks && (w.g.Spec.Computed != nil || row.Change == rows.Corrected):
	case min(row.End, outbox.GlobalEnd) > o.Partial:
		row.Change = rows.Added
	case w.past.Exact || w.g.Spec.Computed != nil:
		row.Change = w.changeOf(row, old)
	default:
		row.Change, err = w.guessChange(row)
		if err == nil {
			err = w.skipUpserted(row)
		}
		if isIntact(w.g, row) {
			return false, err
		}
	}
	if row.Change == rows.Corrected && w.g.Plan.Expires() {
		row.Change = w.changeByExpiry(row, old)
	}
	if d.Holds && row.Hidden && row.Change == rows.Unchanged { // it has come and gone before it was due
		return false, err
	}
	return row.Change != rows.Unchanged || !d.OnlyChanges, err
}

// due reports whether a row is to be sent as far as its Due goes, and notes one that is held back.
func (w *writer) due(row, old *rows.Row) bool {
	o := &w.g.Outbox
	_, shown := o.Release.Times()
	to := o.PlannedRelease()
	switch {
	case row.Hidden:
		return w.g.Spec.Computed == nil || row.Due <= shown
	case w.origin != fromMarks:
		w.calendar.add(row, to)
		return row.Due <= to.Shown
	}
	w.calendar.add(row, o.Release)
	switch {
	case releasedBetween(o.Release, to, row.Due): // the batch's release sends it
		return false
	case old != nil && w.past.Exact && row.Due > to.Shown:
		row.Hidden = true // it has been sent, and is not final any more
		return true
	}
	return row.Due <= shown
}

// changeOf compares a row with the version that the sink has.
func (w *writer) changeOf(row, old *rows.Row) rows.Change {
	switch {
	case old == nil && row.Hidden:
		return rows.Unchanged
	case old == nil:
		return rows.Added
	case row.Hidden || !slices.EqualFunc(old.Values, row.Values, sameValue):
		return rows.Corrected
	case row.Complete && !w.wasComplete(old):
		return rows.Completed
	}
	return rows.Unchanged
}

// sameValue reports whether two values have the same encoding.
func sameValue(a, b crdt.Value) bool {
	var first, second [32]byte
	return a == b || (a.Kind() == b.Kind() && bytes.Equal(crdt.AppendValues(first[:0], a), crdt.AppendValues(second[:0], b)))
}

// wasComplete reports whether a row that the sink has was sent complete.
func (w *writer) wasComplete(old *rows.Row) bool {
	if final, _ := w.g.Outbox.Release.Times(); w.g.Delivery.ByRow {
		return !w.g.Delivery.Holds || old.Due <= final
	}
	return old.End <= w.g.Outbox.Full
}

// guessChange replaces changeOf when the previous batch's snapshot is lost. If in doubt it reports a correction, so that no row is
// appended twice.
func (w *writer) guessChange(row *rows.Row) (rows.Change, error) {
	_, shown := w.g.Outbox.Release.Times()
	unreleased := w.g.Delivery.Holds && row.Due > shown
	if !w.g.Delivery.Once || (!row.Hidden && (unreleased || w.g.Spec.Immutable) && w.origin != fromScan) {
		return rows.Added, nil
	}
	switch born, err := w.present.Born(w.g, row); {
	case born && row.Hidden:
		return rows.Restated, err
	case born:
		return rows.Added, err
	case w.origin != fromMarks && !row.Hidden:
		return rows.Completed, err
	default:
		return rows.Corrected, err
	}
}

// changeByExpiry tells the corrections of a job with a ttl from the effects of expiry, as far as the event times of the rows show that.
// A record that comes a ttl after the row's own makes a new row, whether or not that one has been dropped yet.
func (w *writer) changeByExpiry(row, old *rows.Row) rows.Change {
	switch {
	case old == nil || row.Hidden || !w.g.Spec.HasEventTime:
		return rows.Restated
	case w.g.Plan.TTL > 0 && row.Time-old.Time >= w.g.Plan.LongestTTL():
		return rows.Added
	case row.Time < old.Time:
		return rows.Corrected
	}
	return rows.Restated
}

// reachesAll reports whether every sink of the outlet gets a row that a batch writes.
func reachesAll(g *shard.OutletView, row *rows.Row) bool {
	return row.Change == rows.Added || (row.Change != rows.Unchanged && !g.Delivery.Once)
}
