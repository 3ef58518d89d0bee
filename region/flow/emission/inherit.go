package emission

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	// handoverWithin bounds how long the former owner may take to tell what it has sent, while it can be reached.
	handoverWithin = 30 * time.Second
	// handoverOfAbsent is that bound while its sources can't be read. If its Kafka is down, it can't close its last batch.
	handoverOfAbsent = 400 * time.Millisecond
	// handoverSlow is how long that wait lasts before a repair takes its place, or else `job show` reports it. A former owner that
	// can't reach the sink never closes its last batch, and a repair learns the same from the sink.
	handoverSlow = timing.SlowHandover
	// handoverPause is the pause between two requests.
	handoverPause = 25 * time.Millisecond
	// inheritBytes is about how many bytes of dirty rows one command takes over.
	inheritBytes = 1 << 20
)

// inherit finds out what the former owner of the shard has sent. If that region can't be reached or does not know, the
// sink is repaired.
func (r *runner) inherit(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	h := &successor{runner: r, from: g.Outbox.From, epoch: st.Epoch()}
	began := r.e.now()
	within, cancel := context.WithTimeout(ctx, handoverWithin)
	defer cancel()
	err := errSilent
	if !slices.Contains(r.e.c.Others.Silent(silentAfter), h.from) {
		err = h.take(within)
	}
	for errors.Is(err, errOtherTimeline) && h.gone() == nil && clock.Sleep(within, handoverPause) {
		err = h.take(within)
	}
	if err == nil || ctx.Err() != nil || !h.waits(r.e.c.Replica.State()) {
		return err
	}
	r.logger.Info("the sink is repaired or filled again: nobody can tell what was sent before", "job", g.Name, "owner before", h.from, "error", phrases.ForLog(r.logger, err))
	r.chase = chase{since: began} // the wait for the former owner has begun then
	_, err = h.propose(ctx, &outbox.Inherit{Step: outbox.InheritNothing, Shown: r.e.c.Others.Shown(g.Generation)})
	return err
}

// errOtherTimeline says that this shard or the former owner's has yet to be told of a switch, or was told while it was asked.
var errOtherTimeline = errors.New("this region can't take over the sink from another region yet, because the job's new version is active in only one of the two regions so far; this is retried")

// successor is the new owner's side of a handover.
type successor struct {
	*runner
	from  crdt.RegionID
	epoch election.Epoch // of this region
}

// waits reports whether the region still waits for that.
func (h *successor) waits(st *shard.State) bool {
	g := h.in(st)
	return g != nil && st.Epoch() == h.epoch && g.Outbox.From != ""
}

// take takes over the former owner's cursors first. Once the former owner stands at or above the points where this shard began to mark
// changes, it takes over the dirty rows: together both lists name exactly the rows that have changed since they were sent.
func (h *successor) take(ctx context.Context) error {
	first, err := h.ask(ctx, nil)
	if err != nil {
		return err
	}
	if h.sentUnnoticed(first) {
		return fmt.Errorf("%w: the list of written rows in region %s lacks some that this region wrote earlier. No action is needed: this region corrects the sink's rows, or writes them all again", shard.ErrNoHandover, h.from)
	}
	begun, err := h.reach(ctx, first.Points, &outbox.Inherit{Step: outbox.InheritCursors, Full: first.Full, Partial: first.Partial,
		Shown: first.Shown, Timeline: first.Timeline, Corrections: first.Corrections})
	if err != nil {
		return err
	}
	g := h.in(h.e.c.Replica.State())
	if g == nil {
		return shard.ErrUnknownGeneration
	}
	last, err := h.ask(ctx, g.Points())
	if err != nil {
		return err
	}
	if last.Full < first.Full || last.Partial < first.Partial { // it has forgotten dirty rows since
		return h.take(ctx)
	}
	held := budget.In(h.e.c.SinkMemory)
	held.Hold(outbox.SizeOf(last.Dirty))
	defer held.Release()
	c := &outbox.Inherit{Step: outbox.InheritDirty, Since: begun, Shown: last.Shown, Timeline: last.Timeline}
	size := 0
	for _, m := range last.Dirty {
		c.Dirty, size = append(c.Dirty, m), size+len(m.Key)+8
		if size >= inheritBytes {
			if _, err := h.propose(ctx, c); err != nil {
				return err
			}
			c.Dirty, size = nil, 0
		}
	}
	if st := h.e.c.Replica.State(); last.RepairOwed && g.Outbox.Compares() {
		if err := h.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairAway, Shown: crdt.MinTime}); err != nil {
			return err
		}
	}
	c.Step = outbox.InheritEnd
	_, err = h.reach(ctx, last.Points, c)
	return err
}

// sentUnnoticed reports whether this region went on sending rows after it had lost ownership, beyond the cursor in the handover.
// The new owner then refuses the handover. If it accepted, nobody might retract the extra rows that `having` now hides:
// a repair finds such rows only in a sink that it can read.
func (h *successor) sentUnnoticed(a *shard.Handover) bool {
	st := h.e.c.Replica.State()
	g := h.in(st)
	if g == nil || a.Theirs == nil {
		return false
	}
	o := &g.Outbox
	// Cursors that an earlier try has taken over are at most Theirs. They also set Since, but a switch resets that.
	ownCursors := o.Partial > o.Theirs || (o.Since == 0 && o.Share == nil)
	return ownCursors && o.Partial > *a.Theirs
}

// ask asks until there is an answer, the region is lost, a repair is the faster way, or ctx ends. Without points it is about the
// cursors alone.
func (h *successor) ask(ctx context.Context, at crdt.Frontier) (*shard.Handover, error) {
	for began := time.Now(); ; {
		a, err := h.e.c.Others.Handover(ctx, h.from, h.id, h.sink, uint64(h.epoch), at)
		if err == nil || errors.Is(err, shard.ErrNoHandover) {
			return a, err
		}
		if gone := h.gone(); gone != nil {
			return nil, errors.Join(gone, err)
		}
		st := h.e.c.Replica.State()
		g := h.in(st)
		if g != nil && g.AbsentSources(h.from) > 0 && time.Since(began) > handoverOfAbsent {
			return nil, err
		}
		if time.Since(began) > handoverSlow {
			if g != nil && g.Outbox.Compares() {
				return nil, err
			}
			h.setWaitReason(fmt.Errorf("waiting for the previous owner, region %s, to report which rows it wrote to the sink: %w", h.from, err))
		}
		if !clock.Sleep(ctx, handoverPause) {
			return nil, err
		}
	}
}

// gone says why the former owner can't be asked, or that nothing is to be asked any more.
func (h *successor) gone() error {
	st := h.e.c.Replica.State()
	switch {
	case !h.waits(st):
		return fmt.Errorf("this region stops asking region %s which rows it wrote to the sink before the failover, because the answer is no longer needed; no action is needed", h.from)
	case slices.Contains(st.Unreachable, h.from) || !slices.Contains(st.Members(h.e.c.Replica.Config()), h.from):
		return fmt.Errorf("region %s is unreachable or was removed, so it can't report which rows it wrote to the sink before the failover. No action is needed: this region corrects the sink's rows, or writes them all again", h.from)
	}
	return nil
}

// reach proposes a step once the shard stands at or above points, and returns its index.
func (h *successor) reach(ctx context.Context, at crdt.Frontier, c *outbox.Inherit) (uint64, error) {
	for _, s := range at.Sources() {
		c.At = append(c.At, crdt.SourcePoint{Source: s, Point: at[s]})
	}
	for {
		changed := h.e.c.Replica.Changed()
		if g := h.in(h.e.c.Replica.State()); g == nil || g.Reached(at) {
			return h.propose(ctx, c)
		}
		if err := h.gone(); err != nil {
			return 0, err
		}
		if !awaitChange(ctx, changed) {
			return 0, fmt.Errorf("this region has not caught up with the rows that region %s wrote to the sink: %w", h.from, ctx.Err())
		}
	}
}

func (h *successor) propose(ctx context.Context, c *outbox.Inherit) (uint64, error) {
	c.Generation, c.Epoch = h.id, h.epoch
	if h.overtaken(c) {
		return 0, errOtherTimeline
	}
	res, err := h.e.c.Replica.Propose(ctx, h.command(c))
	switch {
	case err != nil || res.Code == shard.Applied:
		return res.Index, err
	case h.overtaken(c):
		return 0, errOtherTimeline
	}
	return 0, fmt.Errorf("after the failover, this region can't resume writing to the sink where region %s stopped, because storing that position failed (%v: %s). No action is needed: this region corrects the sink's rows, or writes them all again", h.from, res.Code, res.Reason)
}

// overtaken reports whether a step is of another timeline than the shard's, or an edit has made the region begin again.
func (h *successor) overtaken(c *outbox.Inherit) bool {
	g := h.in(h.e.c.Replica.State())
	if g == nil || c.Step == outbox.InheritNothing {
		return false
	}
	return c.Timeline != g.Outbox.Share.Digest() || c.Since > 0 && g.Outbox.Since == 0
}

// maxRetractBatch bounds the rows that one command has taken back: with those that may wait already it leaves room for others in the outbox.
const maxRetractBatch = outbox.MaxDirty / 2

// retractProgress is where retractHidden continues, under an epoch, in a window with more rows to retract than one command takes: after this row.
type retractProgress struct {
	epoch      election.Epoch
	start, end int64
	key        []byte
}

// retractHidden retracts rows that `having` no longer passes and that another region may have sent because it does not know
// of this owner yet. If there are many, it retracts the first ones, and the next call continues.
//
// It leaves out those that this epoch has retracted. Where it does not know them, it begins a new epoch.
func (r *runner) retractHidden(ctx context.Context, st *shard.State, shown int64) error {
	c := &outbox.Inherit{Generation: r.id, Epoch: st.Epoch(), Step: outbox.InheritShown, Shown: shown}
	if r.cursor.Staged { // sweeps take them back
		return r.propose(ctx, c)
	}
	last, size, enough, unknown := retractProgress{}, 0, errors.New("enough"), errors.New("unknown")
	err := r.withSnapshot(func(snap *shard.Snapshot, g *shard.OutletView) error {
		span := rows.Span{From: g.Outbox.Theirs, To: min(shown, g.Outbox.Partial), Hidden: true}
		if g.Spec.Window.Kind == keyspace.Session { // a part of one that ends later may have been sent
			span.To = g.Outbox.Partial
		}
		if span.From >= span.To {
			return nil
		}
		return snap.Rows(g.StageView, span, func(row *rows.Row) error {
			done := r.retracting.epoch == c.Epoch &&
				cmp.Or(cmp.Compare(row.End, r.retracting.end), cmp.Compare(row.Start, r.retracting.start), bytes.Compare(row.Key, r.retracting.key)) <= 0
			if !row.Hidden || done || row.Start >= shown {
				return nil
			}
			switch {
			case r.retracted.has(idOf(g.Spec, row), row.Revision):
				return nil
			case (r.retracted == nil || row.End <= r.retracted.after) && r.e.owner != nil && r.retracting.epoch == 0:
				// But not between two pieces, under whichever epoch: the next one begins with the first piece again, so two outlets
				// would raise the epoch in turn for ever.
				return unknown
			}
			c.Dirty = append(c.Dirty, outbox.DirtyRowOf(g.Spec, row))
			if size += len(row.Key); size < inheritBytes && len(c.Dirty) < r.e.retractBatch {
				return nil
			}
			c.Shown, last = min(row.End, shown)-1, retractProgress{c.Epoch, row.Start, row.End, slices.Clone(row.Key)}
			return enough
		})
	})
	if errors.Is(err, unknown) {
		return r.renew(ctx, st)
	}
	if err == nil || errors.Is(err, enough) {
		if len(c.Dirty) > 0 { // not all is sent there any more: should the dirty rows be forgotten, a scan must find what they name
			r.own.end = min(r.own.end, c.Dirty[0].End-1)
		}
		err = r.propose(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("start retracting rows that another region wrote to the sink: %w", err)
	}
	r.retracting = last
	return nil
}
