package emission

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// withSnapshot calls do with a view of the shard and of the generation in it, unless the generation is gone.
func (r *runner) withSnapshot(do func(snap *shard.Snapshot, g *shard.OutletView) error) (err error) {
	snap, err := r.e.c.Replica.Snapshot()
	if err != nil {
		return fmt.Errorf("take a snapshot of the shard: %w", err)
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	if g := r.in(snap.State); g != nil {
		return do(snap, g)
	}
	return nil
}

// plan proposes a plan, cut to what fits into one transaction.
func (r *runner) plan(ctx context.Context, g *shard.OutletView, plan *outbox.Batch) (err error) {
	if divisible(g, plan) {
		err = r.withSnapshot(func(snap *shard.Snapshot, g *shard.OutletView) error { return cut(snap, g, plan, r.slots(g)) })
	}
	if err == nil && g.Plan.Consistent {
		return r.planAtCut(ctx, plan)
	}
	if err == nil {
		err = r.propose(withBurst(ctx), plan)
	}
	if err != nil {
		return fmt.Errorf("plan %d: %w", plan.N, err)
	}
	return nil
}

// cursorFor returns the cursor that a plan moves.
func cursorFor(o *outbox.State, partial bool) int64 {
	if partial {
		return max(o.Full, o.Partial)
	}
	return o.Full
}

// begin returns the window end above which a plan sends whole windows.
func begin(g *shard.OutletView, partial bool) int64 {
	cursor := max(cursorFor(&g.Outbox, partial), g.Outbox.PendingRepair.Skipped())
	if served := g.Outbox.Share.Skip(cursor); served < crdt.MaxTime {
		return served
	}
	return cursor
}

// batch writes the open batch from a new snapshot, and commits it with its cursor. It returns nil without writing if the shard has
// changed since decide ran, so that the next round decides again.
func (r *runner) batch(ctx context.Context) error {
	return r.withBatchView(ctx, func(snap *shard.Snapshot, g *shard.OutletView) error {
		if g.Outbox.Open == nil || !snap.Emits(g) || r.stale(snap.State, r.epoch(snap.State, g), g) {
			return nil // the next step sees it
		}
		if g.Outbox.Void { // this runner has fenced all others, and has nothing in flight
			r.cursor.N, r.cursor.Index = g.Outbox.Last, snap.Index
			return nil
		}
		if !g.Fed() || awaitsCutover(snap.State, g) {
			return nil
		}
		// If a log was sealed below, what it held beyond was sent, and counts no more.
		if !g.Reached(r.own.at) || r.own.terms != termsOf(snap.State, g) {
			r.own.end, r.own.at = crdt.MinTime, nil
		}
		w := &writer{ctx: ctx, outlet: &r.outlet, g: g, cursor: r.cursor, retracted: r.retracted, heldBack: &r.heldBack, settled: g.Settled(r.own.end, r.own.at)}
		w.cursor.Beginning = r.beginning(g)
		if clocked(snap.State, g) {
			w.cursor.Base = r.tick(snap.State) - g.Outbox.Open.Index
		}
		w.watchers, w.calendar, w.work = &r.watchers, &r.calendar, r.work
		defer r.work.Set(r.work.Set(meter.Emit))
		if r.notePass(snap.State, g); r.pass.phase() == writing {
			w.pass = r.pass
			w.pass.page.batch = cursor{}
		}
		if r.overtaking == g.Outbox.Last { // its windows are completed later, with those before them
			g.Watermark = min(g.Watermark, g.Outbox.Full)
		}
		r.steps.Begin(g.Outbox.Last)
		w.rowBuffer, w.steps = newRowBuffer(r.e.c.BatchMemory), &r.steps
		defer w.rowBuffer.free()
		w.held.memory = budget.In(r.e.c.SinkMemory)
		defer w.held.memory.Release()
		began := time.Now()
		r.batchBegan = r.e.now()
		w.index = snap.Index
		defer r.reportBatch(w, began)
		w.exposed, w.has = r.exposed == g.Outbox.Last, r.sinkHas(snap.State, g)
		arrived := snap.Arrived(g.StageView, r.measuredUpTo())
		if written, err := r.writeBatch(w, snap); !written {
			return err
		}
		r.scanning, r.last = w.scanning, lastBatch{}
		if !w.cursor.Bounded { // it counts once the cursor has its index
			r.last = lastBatch{g, termsOf(snap.State, g), snap.Index}
		}
		r.rest.Begin(began, time.Now(), g.Stage(0).Watermark, time.Since(began)-w.writing)
		if g.Outbox.Open.To > begin(g, g.Outbox.Open.Partial) {
			r.lastWindow = w.lastWindow
		}
		if w.lost.sessions > 0 && g.Horizon > snap.Started(g.Generation).Last().FirstHorizon() { // else they began before the job's start
			r.reportLost(g, w.lost)
		}
		if w.sent == 0 && !r.volatile { // then there is nothing that could be sent twice
			r.cursor, r.measured = w.cursor, w.index
			r.worked(g, planCommands)
			return nil
		}
		if err := r.commit(ctx, w.cursor); err != nil {
			r.calendar.follows = outboxVersion{}
			return err
		}
		r.extentLags = r.cursor.Extent != ""
		r.worked(g, planCommands+commitCommands)
		r.countBatch(g, w.sent, arrived)
		r.measured = w.index
		return nil
	})
}

// countBatch gives the metrics a committed batch, whose oldest record has arrived at a time.
func (r *runner) countBatch(g *shard.OutletView, sent int, arrived int64) {
	end := int64(0)
	if open := g.Outbox.Open; !open.Partial && open.To > g.Outbox.Full && open.To != outbox.GlobalEnd && sent > 0 && open.To <= g.Partial {
		end = open.To
	}
	r.e.c.Metrics.sent(g.Plan.Name, r.sink, sent, end, time.Now())
	if sent > 0 {
		r.e.c.Metrics.committed(g.Plan.Name, r.sink, arrived, time.Now())
	}
}

// writeRows sends the batch's rows, from the views that its stage and outlet need.
func (w *writer) writeRows(snap *shard.Snapshot) error {
	switch {
	case w.g.Spec.Computed != nil:
		return w.sendComputed(snap)
	case w.g.Delivery.Compared:
		return w.sendCompared(snap)
	}
	return w.sendAfter(snap, false)
}

// A batch costs two Raft commands, and its transaction about as much as two more commands.
const planCommands, commitCommands = 2, 2

// worked charges the node's pacer for a batch.
func (r *runner) worked(g *shard.OutletView, commands int) {
	if g.Delivery.Prompt {
		r.beat.Worked(r.batchBegan, r.e.now(), commands)
	}
}

// recordDone is the second phase of a batch's commit: it records in Raft that the sink has the batch. It goes by the sink's cursor, so
// it also completes the batch of an earlier leader.
func (r *runner) recordDone(ctx context.Context) error {
	var done *outbox.Done
	err := r.withSnapshot(func(snap *shard.Snapshot, g *shard.OutletView) (err error) {
		done, err = doneCommand(snap, g, r.cursor)
		return err
	})
	if err == nil && done != nil {
		done.Written = r.stored.N == done.N
		err = r.propose(withBurst(ctx), done)
	}
	if err != nil {
		return fmt.Errorf("close plan %d: %w", r.cursor.N, err)
	}
	return nil
}

// writer is one attempt at a batch. It buffers rows, drops those that the sink already has, and writes the rest to the outlet.
type writer struct {
	ctx    context.Context // of one batch
	outlet *transaction.Writer[rows.Row, string]
	steps  emit.Steps
	work   *meter.Task
	g      *shard.OutletView
	cursor cursor // of the batch; before send, of the last one
	index  uint64 // for that cursor: of the view that the batch reads
	// settled is the window end up to which everything was sent for good under the current epoch, as this leader knows.
	settled   int64
	retracted *retractions
	// exposed says that readers may have seen an earlier try of this batch, so that what has gone since must be retracted. Those
	// rows are dirty. retractAll says that there are more dirty rows than the batch lists: then every hidden row is retracted.
	exposed, retractAll bool
	has                 uint64    // see runner.sinkHas
	watchers            *watchers // nil, or told of what is written
	pass                *pass     // nil, or the one whose next page the batch takes
	fills               bool      // it is writing a page for added topics
	// past is the view of the last batch if the outlet is Compared, and else nil. present is the one that this batch reads.
	past     *shard.Past
	present  *shard.Snapshot
	origin   origin // of the gathered rows
	calendar *calendar
	heldBack *heldBack
	rebuilds bool // the calendar lacks rows that the batch releases
	// New rows of the doubtful windows are looked up in appended. vanishing has the rows that the batch finds gone.
	doubtful    windowsUpTo
	appended    *appendIndex
	vanishing   *nameSet
	appending   *nameSet     // nil without siblings; see runner.announce
	outOfTurn   bool         // see runner.isOutOfTurn
	superseded  *nameSet     // nil, or the rows that have moved to another name
	nearMatches nearMatches  // the last ones that were read
	upserted    *upsertIndex // stands in for a past that is not exact
	sorts       bool
	postponed   *repair.Sorter // nil, or the rows that wait for writeAll
	ids         *rowid.Mask    // nil until it is needed
	*rowBuffer
	held       batchCharge
	sent       int
	lastWindow int // rows of the last window of the plan that has any
	lost       lost
	// writing is the time that the outlet has taken, scanning the time that it took to find the sessions that have ended.
	writing, scanning time.Duration
}

// send writes what the open plan and the dirty rows of one view refer to, and moves the cursor over that.
//
// Rows of a window that was not yet sent complete go out only while they are incomplete. Once its end has passed, the plan
// for the whole window sends them all, so no row is sent twice.
func (w *writer) send(snap *shard.Snapshot) error {
	o := w.g.Outbox
	from := begin(w.g, o.Open.Partial)
	full := o.Full // up to which windows have been sent complete when this batch is done
	if !o.Open.Partial {
		full = max(full, o.Open.To)
	}
	dirty, all, err := firstDirty(snap, w.g)
	if err != nil {
		return err
	}
	w.chargeDirty(dirty)
	w.cursor.N, w.cursor.Index, w.cursor.Bounded = o.Last, w.index, !all
	w.cursor.tell(w.g, o.Planned())
	if !all {
		last := dirty[len(dirty)-1]
		w.cursor.End, w.cursor.Key = last.End, hashKey(last.Key)
	}
	w.retractAll = w.exposed && !all
	if all { // else the batch covers dirty rows of these windows that are not listed here
		from = max(from, w.settled)
	}
	if !w.cursor.Staged && hasMarks(w.g) {
		err = w.correctAll(snap, from, full)
	}
	switch {
	case err != nil:
	case w.cursor.Staged:
		err = w.staged(snap, full)
	case w.g.Spec.Trigger.Set():
		err = w.global(snap, dirty, from)
	case w.g.Spec.Window.Kind == keyspace.Session:
		err = w.sessions(snap, dirty, from, full)
	default:
		err = w.windows(snap, dirty, from, full)
	}
	if err == nil {
		err = w.enter(fromRepair)
	}
	if err == nil && o.Rescan > 0 {
		err = w.rescan(snap)
	}
	if err == nil {
		err = w.writeAll(snap)
	}
	if err == nil && all && w.pass != nil {
		err = w.repair(snap, w.pass, full)
	}
	return err
}

// windows sends the rows of the windows that end above from, up to the plan's end, and the dirty ones. Windows up to full have
// been sent complete when the batch is done.
func (w *writer) windows(snap *shard.Snapshot, dirty []outbox.DirtyRow, from, full int64) error {
	o := w.g.Outbox
	if w.g.Delivery.ByRow { // the dirty rows are the earlier ones
		if err := w.correctWindows(snap, dirty, from, full); err != nil {
			return err
		}
		dirty = nil
	}
	if o.Open.To > from {
		marked := max(o.Full, o.Partial) // above it, rows that `having` no longer passes are not dirty
		end := from
		err := w.scan(snap, rows.Span{From: from, To: o.Open.To, Hidden: o.Shown > marked || w.retractAll}, func(row *rows.Row) error {
			w.lastWindow++
			if row.End != end {
				end, w.lastWindow = row.End, 1
			}
			switch {
			case row.Hidden && (row.End <= marked || row.End > o.Shown) && !w.retractAll: // it was never sent
				return nil
			case row.Hidden:
				return w.retract(row)
			case row.Complete && row.End > full:
				return nil
			}
			return w.add(row)
		})
		if err != nil {
			return fmt.Errorf("write the windows up to %d to the sink: %w", o.Open.To, err)
		}
	}
	return w.correctWindows(snap, dirty, from, full)
}

// correctWindows sends some dirty rows.
func (w *writer) correctWindows(snap *shard.Snapshot, dirty []outbox.DirtyRow, from, full int64) error {
	o := &w.g.Outbox
	for end, keys := range byWindow(dirty) {
		scanned := end > from && end <= o.Open.To
		if scanned && end > o.Partial && !w.exposed {
			continue // the scan has just sent them, and nobody has seen the rows before
		}
		if err := w.sendDirty(snap, end, keys, scanned, full); err != nil {
			return fmt.Errorf("write changed rows of the window that ends at %d to the sink: %w", end, err)
		}
	}
	return nil
}

// byWindow yields each window end of sorted dirty rows, with its keys.
func byWindow(dirty []outbox.DirtyRow) iter.Seq2[int64, [][]byte] {
	return func(yield func(int64, [][]byte) bool) {
		keys := make([][]byte, 0, len(dirty))
		for i, m := range dirty {
			if keys = append(keys, m.Key); i+1 < len(dirty) && dirty[i+1].End == m.End {
				continue
			}
			if !yield(m.End, keys) {
				return
			}
			keys = keys[:0]
		}
	}
}

// sendDirty sends a window's dirty rows as they are now, and retracts those that are gone. In windows that a scan has just sent only
// retractions are left to do.
func (w *writer) sendDirty(snap *shard.Snapshot, end int64, keys [][]byte, scanned bool, full int64) error {
	return snap.RowsOfKeys(w.g.StageView, keys, rows.Span{From: end - 1, To: end, Hidden: true}, func(row *rows.Row) error {
		switch {
		case row.End != end:
			return nil
		case row.Hidden:
			return w.retract(row)
		case scanned || row.Complete && row.End > full:
			return nil
		}
		return w.add(row)
	})
}

// add sends a row.
func (w *writer) add(row *rows.Row) error { return w.put(*row, false) }

// retract sends the retraction of a row.
func (w *writer) retract(row *rows.Row) error { return w.put(*row, true) }

// put buffers a row or its retraction, with its final revision. It skips a row that belongs to a sibling generation.
func (w *writer) put(row rows.Row, retracted bool) error {
	if !w.g.Outbox.Share.ServesRow(row.End, row.Key) && !w.fills {
		return nil
	}
	row.Hidden = retracted
	if retracted && w.retracted != nil && row.Revision > 0 { // else it is a sibling's
		w.retracted.add(idOf(w.g.Spec, &row), row.Revision)
	}
	row.Revision += w.g.Outbox.Count * outbox.RevisionStep
	return w.gather(row)
}

// gather adds a copy of a row to the next Write, unless the sinks keep what they have.
func (w *writer) gather(row rows.Row) error {
	if w.g.Frozen(&row) || (w.g.Outbox.Share.OnlyAppends() && emit.IsSweep(&row)) {
		return nil
	}
	if w.sent == 0 && len(w.rows) == 0 && w.past == nil && !w.sorts {
		w.prefetchCursor()
	}
	if w.keep(row); w.full() {
		return w.write()
	}
	return nil
}

// prefetchCursor is called once it is sure that there will be a transaction.
func (w *writer) prefetchCursor() {
	if prefetcher, ok := w.outlet.Sink().(emit.CursorPrefetcher); ok {
		prefetcher.PrefetchCursor(w.ctx, withExtent(w.cursor, w.outlet.Sink()).String())
	}
}

// write hands what was gathered to the outlet, unless it has to be sorted first.
func (w *writer) write() error {
	err := w.compare()
	if err == nil {
		err = w.recognizeLate()
	}
	if err == nil {
		err = w.skipAppended()
	}
	if err == nil && w.postponed != nil {
		err = w.postpone()
	}
	if err != nil {
		w.reset()
		return err
	}
	return w.handOver()
}

// handOver gives the outlet the gathered rows as they are.
func (w *writer) handOver() error {
	if len(w.rows) == 0 {
		w.reset()
		return nil
	}
	if w.sent == 0 && (w.past != nil || w.sorts) {
		w.prefetchCursor()
	}
	if w.watchers != nil {
		w.watchers.note(w.g, w.rows)
	}
	w.noteAppending()
	w.chargeWrite()
	defer w.work.Set(w.work.Set(meter.Blocked))
	began := time.Now()
	w.mask(w.rows)
	if err := w.outlet.Write(w.ctx, w.rows); err != nil {
		return err
	}
	w.writing += time.Since(began)
	w.sent += len(w.rows)
	w.steps.Step()
	w.reset()
	return nil
}
