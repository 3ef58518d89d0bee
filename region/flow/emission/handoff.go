package emission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// This file has a runner's part in a rescale: the last step of an old writer, and the first one of a new writer.

func draining(g *shard.OutletView) bool { return g.Outbox.Role == outbox.Draining }

// drained reports whether an old writer has nothing left to send.
func drained(g *shard.OutletView) bool {
	return draining(g) && g.Fed() && g.Outbox.HasSent(g.AllSent())
}

// endDrain records that. First a topic gets a cursor with the extent of the last rows, by which the successors notice their loss.
func (r *runner) endDrain(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	if _, isWatched := r.outlet.Sink().(emit.Watched); isWatched {
		if err := r.write(ctx, r.cursor); err != nil {
			return err
		}
	}
	at := g.AllSent()
	err := r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairDrained, Asked: uint64(g.Outbox.Attempt.Number), Full: at.Full, Partial: at.Partial})
	if err == nil {
		r.logger.Info("the shard has written its last rows before a rescale", "job", r.job)
	}
	return err
}

// lapsedSign stands before a cursor's Lapsed.
const lapsedSign = " ! "

// lapseOf numbers an outlet's last attempt at a handoff, from 1.
func lapseOf(g *shard.OutletView) uint64 { return uint64(g.Outbox.Attempt.Number) + 1 }

// errSucceeded stops an old writer whose shard has yet to hear of the switch.
var errSucceeded = errors.New("other shards have taken the sink over, since the job was rescaled. No action is needed: " +
	"writing goes on once this region has heard from the others")

// isSucceeded reports whether the cursors that an old writer has found say so. After a restore nobody may know of that switch any more.
func (r *runner) isSucceeded(st *shard.State, g *shard.OutletView, found []string) bool {
	last, _ := lastCursor(found) // resumePoint reports an error
	fenced := last != nil && last.SinkAhead && last.Member == st.Ownership().Incarnation
	rescale := st.Rescale(g.Generation)
	return fenced && rescale.Pending() && !rescale.Unswitched && len(st.Members(r.e.c.Replica.Config())) > 1
}

// succeeds reports whether the outlet has yet to fence the writers from before a rescale.
func succeeds(g *shard.OutletView) bool { return g.Outbox.Unfenced.Shards > 0 }

// sweepsMissRows reports whether a repair that does not read a table would leave stale rows there, since those name former shards.
func sweepsMissRows(st *shard.State, g *shard.OutletView) bool {
	return st.EpochLift(g.Generation) > 0 && outbox.Sweeps(g.Spec) && sinks.KindOf(g.Outbox.Outlet).FailsOver
}

// legacy is the cursors that those writers have left.
type legacy struct {
	own    []cursor // in this region
	others []cursor // in the regions that share the target
}

// unsure reports whether another owner, or those writers, may have sent other rows than the outbox counts as sent.
func (e *evidence) unsure(g *shard.OutletView) bool {
	return g.Outbox.PendingRepair.Unsure || e.legacy.lapsed(g)
}

// lacksLegacy reports whether a topic has lost the cursors that those writers have left. An owner's may be in another region.
func (e *evidence) lacksLegacy(g *shard.OutletView) bool {
	expected := succeeds(g) && !e.unsure(g) && g.EveryRegion() && sinks.KindOf(g.Outbox.Outlet).Watched
	return expected && e.last == nil && len(e.legacy.own) == 0
}

// lapsed reports whether a writer has gone on while its region was cut off.
func (l legacy) lapsed(g *shard.OutletView) bool {
	return slices.ContainsFunc(l.own, func(c cursor) bool { return c.Lapsed == lapseOf(g) })
}

// endSuccession records that the predecessors are fenced. If they have written through an outage, it takes over their restatements.
func (r *runner) endSuccession(ctx context.Context, st *shard.State, g *shard.OutletView, l legacy) error {
	var topics []string
	if l.lapsed(g) && deletesRows(g.Spec) {
		topics = RestatedTopics(g)
	}
	for _, topic := range topics {
		for _, region := range r.otherRegions(st) {
			if err := r.askRestatement(ctx, st, &outbox.Restatement{Region: region, Topic: topic, Outage: true}); err != nil {
				return err
			}
		}
	}
	return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairFenced})
}

// read returns the most records that the region's writers had read.
func (l legacy) read() (most uint64) {
	for _, c := range l.own {
		most = max(most, c.Read)
	}
	return most
}

// latest returns the region's cursor that reflects the most records, or nil.
func (l legacy) latest() *cursor {
	for i := range l.own {
		if l.own[i].Read == l.read() {
			return &l.own[i]
		}
	}
	return nil
}

// passTo tells a cursor in which windows a topic has rows that no outbox accounts for.
func (l legacy) passTo(c *cursor) {
	for _, old := range slices.Concat(l.own, l.others) {
		c.Unaccounted, c.Vanished = max(c.Unaccounted, old.Unaccounted), max(c.Vanished, old.Vanished)
	}
}

// overlapping returns the first and the last index, of so many former shards, that had keys of a shard.
func overlapping(index, shards, former int) (first, last int) {
	return index * former / shards, ((index+1)*former - 1) / shards
}

// fencePredecessors fences the former writers of the shard's keys, if that is due. A sink without cursors has no fence.
func (r *runner) fencePredecessors(ctx context.Context, st *shard.State, g *shard.OutletView) (l legacy, err error) {
	if !succeeds(g) || !sinks.KindOf(r.sink).Readable {
		return l, nil
	}
	from, spec := g.Outbox.Unfenced, r.e.spec(g, r.sink, r.epoch(st, g))
	first, last := overlapping(int(spec.Shard), spec.Shards, from.Shards)
	for index := first; index <= last; index++ {
		spec.Predecessor = &emit.Writer{Generation: from.Generation, Shard: uint32(index)}
		if err := r.fencePredecessor(ctx, st, spec, &l); err != nil {
			return l, fmt.Errorf("take the sink over from shard %d/%d, which wrote it before the job was rescaled: %w", index, from.Shards, err)
		}
	}
	return l, nil
}

// The successors of one writer fence each other too, until one of them has committed. So for contendWithin a failure is no news, and
// the next try follows after a random part of contendPause.
const contendWithin, contendPause = 3 * time.Second, 100 * time.Millisecond

// fencePredecessor adds one writer's cursors to a legacy.
func (r *runner) fencePredecessor(ctx context.Context, st *shard.State, spec emit.Spec, l *legacy) error {
	defer r.outlet.Close()
	for began := r.e.now(); ; {
		writes := true
		err := r.open(ctx, spec)
		if errors.As(err, new(*emit.EpochError)) || errors.Is(err, emit.ErrTaken) { // another successor was first
			reading := spec
			reading.Epoch, writes = 0, false
			err = r.open(ctx, reading)
		}
		if err == nil {
			err = r.outlet.Resume(ctx, nil, func(found []string) error { return r.supersede(ctx, st, found, spec.Epoch, writes, l) })
		}
		if err == nil || r.e.now().Sub(began) > contendWithin || !clock.Sleep(ctx, rand.N(contendPause)) {
			return err
		}
	}
}

// supersede reads a predecessor's cursors, and leaves one that is SinkAhead and has the new epoch. That stops a writer which has not
// heard of the switch, and has one repair the sink which is restored from before it.
func (r *runner) supersede(ctx context.Context, st *shard.State, found []string, epoch uint64, writes bool, l *legacy) error {
	last, err := lastCursor(found)
	if err != nil {
		return err
	}
	last = cmp.Or(last, &cursor{Member: st.Ownership().Incarnation})
	others, err := r.otherCursors(ctx)
	if err != nil {
		return err
	}
	l.others = append(l.others, others...)
	for _, c := range append(others, *last) {
		if !c.SinkAhead && c.Epoch >= epoch { // it has had a failover since the job's new epoch was chosen
			r.foundEpoch.Store(max(r.foundEpoch.Load(), c.Epoch+1))
			return &emit.EpochError{Epoch: uint64(election.EpochOf(election.Epoch(c.Epoch).Counter(), st.Epoch().Owner()))}
		}
	}
	if last.Tells {
		l.own = append(l.own, *last)
	}
	if last.SinkAhead || !writes {
		return nil
	}
	last.SinkAhead, last.Epoch = true, epoch
	return r.outlet.Commit(ctx, last.String())
}
