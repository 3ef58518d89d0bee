package emission

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// An outlet that gets rows one by one has its cursor beyond the newest event, so marks name every row that comes or changes. A row that
// is not final yet is held back: the outbox's Release says up to which Due rows were sent, and the calendar which ones are next.

// lookAhead notes up to which window end an outlet may go ahead of the watermark.
func (r *runner) lookAhead(st *shard.State, g *shard.OutletView, now time.Time) (end int64, behind time.Duration) {
	if draining(g) {
		return g.Outbox.Share.Clip(g.AllSent().Partial), 0
	}
	if !g.Delivery.Ahead() || g.Spec.Window.Kind == keyspace.Global || st.Held(g.Generation) {
		return crdt.MinTime, 0
	}
	behind = r.detector.Left(backlog.Position{At: now, Watermark: g.Stage(0).Watermark, Newest: g.Newest(), Slowest: g.Slowest(), Records: g.Records()})
	if behind > 0 {
		return crdt.MinTime, behind
	}
	end = g.NewestEnd()
	if w := g.Spec.Window; w.Kind == keyspace.Session && g.Delivery.Early && end != crdt.MinTime {
		// Each move of the cursor scans the newest cells of all keys. So it moves once in a gap, and dirty rows name what changes in between.
		end = w.LastCell(end) - 1
	}
	if refillsAppends(g) {
		end = min(end, begin(g, true))
	}
	return g.Outbox.Share.Clip(end), 0
}

// goAhead adds to the plan of the closed windows, which may be nil, what an outlet gets ahead of the watermark.
func (s *situation) goAhead(plan *outbox.Batch) *outbox.Batch {
	o, d := &s.g.Outbox, s.g.Delivery
	ahead := &outbox.Batch{Generation: s.g.ID, N: o.Last + 1, To: max(s.ahead, o.Full), Release: s.g.NextRelease()}
	switch {
	case d.Early && s.ahead > o.Partial && (plan == nil || plan.Partial || plan.To == o.Full):
		ahead.Partial = true
	case !d.ByRow:
		return plan
	case plan == nil && s.ahead <= o.Full && !s.releases(ahead.Release):
		return nil
	}
	if plan != nil {
		ahead.To = max(ahead.To, plan.To)
	}
	return ahead
}

// releases reports whether a Release is worth a batch without other rows: it sends some, or lets the horizon pass a window.
func (s *situation) releases(r outbox.Release) bool {
	o := &s.g.Outbox
	final, _ := o.Release.Times()
	switch {
	case r == o.Release || o.Full == crdt.MinTime:
		return false
	case draining(s.g), final < o.Share.AppendsUntil() && r.Final >= o.Share.AppendsUntil(): // others wait to see this Release
		return true
	case o.Full < outbox.GlobalEnd && min(outbox.LastEnd(s.g.Spec, r.Final), o.Full) > final:
		return true
	case !s.g.Delivery.Holds || final >= o.Full:
		return false
	}
	return !s.calendar.covers(o, r.Shown) || s.calendar.hasDue(r)
}

// release sends the rows below the cursor that the open plan releases. The batch has noted those that its marks name.
func (w *writer) release(snap *shard.Snapshot) error {
	if !w.g.Delivery.Holds {
		return nil
	}
	o, c := &w.g.Outbox, w.calendar
	if err := w.enter(fromCalendar); err != nil {
		return err
	}
	final, _ := o.Release.Times()
	to := o.PlannedRelease()
	send := func(row *rows.Row) error {
		if releasedBetween(o.Release, to, row.Due) {
			return w.putAny(*row)
		}
		c.add(row, to)
		return nil
	}
	var err error
	if w.rebuilds {
		c.reset()
		if final < o.Full {
			err = snap.Rows(w.g.StageView, outbox.SpanOf(min(final, o.Full), o.Full), send)
		}
	} else {
		err = w.releaseListed(snap, c.take(to), send)
	}
	if err != nil {
		return fmt.Errorf("write the rows that are due by time %d to the sink: %w", to.Shown, err)
	}
	return w.enter(fromScan)
}

// releasedBetween reports whether the rows with a Due are sent, or sent complete, when an outbox goes from one Release to another.
func releasedBetween(from, to outbox.Release, due int64) bool {
	final, shown := from.Times()
	return (due > shown && due <= to.Shown) || (due > final && due <= to.Final)
}

// releaseListed calls send with some of the calendar's rows.
func (w *writer) releaseListed(snap *shard.Snapshot, due []heldRow, send func(*rows.Row) error) error {
	for len(due) > 0 {
		if closed := w.closedRun(due); closed != nil {
			if err := w.releaseByScan(snap, closed, send); err != nil {
				return err
			}
			due = due[len(closed):]
			continue
		}
		end := due[0].end
		var keys [][]byte
		for ; len(due) > 0 && due[0].end == end; due = due[1:] {
			keys = append(keys, due[0].key)
		}
		if err := snap.RowsOfKeys(w.g.StageView, keys, outbox.SpanOf(end-1, end), send); err != nil {
			return err
		}
	}
	return nil
}

// closedRun returns the first of some rows if they are of several windows that one of the plan's watermarks closes, as in a backlog.
// That happens to a window once, so scanning it costs no more than sending it whole would have.
func (w *writer) closedRun(due []heldRow) []heldRow {
	o := &w.g.Outbox
	to := o.PlannedRelease()
	if !releasedBetween(o.Release, to, due[0].end) {
		return nil
	}
	watermark := to.Shown
	if due[0].end <= to.Final {
		watermark = to.Final
	}
	run := due[:sort.Search(len(due), func(i int) bool { return due[i].end > watermark })]
	if run[0].end == run[len(run)-1].end {
		return nil
	}
	return run
}

// releaseByScan is releaseListed in one walk. A join opens an iterator for each slice of its reach in every read.
func (w *writer) releaseByScan(snap *shard.Snapshot, due []heldRow, send func(*rows.Row) error) error {
	return snap.Rows(w.g.StageView, outbox.SpanOf(due[0].end-1, due[len(due)-1].end), func(row *rows.Row) error {
		if _, listed := slices.BinarySearchFunc(due, heldRow{end: row.End, key: row.Key}, compareHeld); !listed {
			return nil
		}
		return send(row)
	})
}

// keepCalendar notes that the calendar has all that the open batch has held back. A batch that leaves windows to a repair has not seen their rows.
func (w *writer) keepCalendar() {
	o := &w.g.Outbox
	if w.g.Delivery.Holds && o.PendingRepair.Skipped() <= o.Full {
		w.calendar.follows = outboxVersion{o.Last, max(o.Full, o.Open.To), o.PlannedRelease()}
	}
}
