package group

import (
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// Snapshots follow writes. So without what is here, a shard that has few would keep its deleted data in its log and its last snapshot.

const (
	// A snapshot is worth making for minWaste bytes, if they are also a wasteShare-th of what the log or the last snapshot may take.
	minWaste   = 4 << 20
	wasteShare = 4
	// maxLinger is how long less waste may stay.
	maxLinger = time.Hour
)

// Compacting is a Machine whose checkpoints share its tables, and so keep them on the disk when it has replaced them.
type Compacting interface {
	// Tables returns the names of those that it uses now. Any goroutine may call it.
	Tables() ([]string, error)
}

// waste is what a snapshot would remove from the disk.
type waste struct {
	log      int64 // bytes before the first entry that is to be kept
	aged     bool  // some of those entries are too old
	tables   int64 // bytes that only the last snapshot has
	snapshot int64 // all its bytes
	since    time.Duration
}

func (w waste) isDue(cfg *Config) bool {
	return w.aged ||
		w.log >= max(int64(cfg.TrailingBytes/wasteShare), minWaste) ||
		w.tables >= max(w.snapshot/wasteShare, minWaste) ||
		w.tables > 0 && w.since >= cfg.linger()
}

func (c *Config) linger() time.Duration { return min(c.TrailingAge/8, maxLinger) }

// keepTidy frees the disk of what the group does not need, until it stops.
func (g *Group) keepTidy() {
	ctx, cancel := context.WithCancel(context.Background())
	g.running.Go(func() {
		<-g.stopped
		cancel()
	})
	for clock.Sleep(ctx, clock.Next(g.host.cfg.tidyEvery)) {
		if err := g.tidy(ctx, time.Now()); err != nil && !errors.Is(err, ErrStopped) && ctx.Err() == nil {
			g.logger.Warn("the disk space of deleted data can't be freed yet", "error", err)
		}
	}
}

func (g *Group) tidy(ctx context.Context, now time.Time) error {
	if g.raft.AppliedIndex() < g.applied.get() { // it is replaying its log
		return nil
	}
	// The log keeps its last entry, and Raft makes no snapshot before it has applied one. So an idle group needs one now and then.
	if last := g.appendedAt(g.lastStored()); g.IsLeader() && now.Sub(last) > g.host.cfg.TrailingAge/8 {
		g.raft.Barrier(time.Second) // the next look tries again
	}
	w, err := g.findWaste(now)
	if err != nil {
		return err
	}
	if w.isDue(&g.host.cfg) {
		if err := g.snapshotInTurn(); err != nil {
			return err
		}
		if err := g.log.Shrink(ctx); err != nil {
			return err
		}
	}
	return g.host.logs.EraseEvery(ctx, now, g.host.cfg.linger())
}

func (g *Group) findWaste(now time.Time) (w waste, err error) {
	first, _ := g.log.FirstIndex()
	if from := g.keepFrom(now); from > first {
		w.aged = g.isAged(now)
		w.log, err = g.log.BytesBefore(from)
		if err != nil {
			return w, err
		}
	}
	m, ok := g.fsm.machine.(Compacting)
	if !ok {
		return w, nil
	}
	held, err := g.snapshots.Footprint()
	if err != nil || len(held.Tables) == 0 {
		return w, err
	}
	live, err := m.Tables()
	if err != nil {
		return w, err
	}
	w.snapshot, w.tables, w.since = held.Bytes, held.Bytes, now.Sub(held.Made).Abs()
	for _, name := range live {
		w.tables -= held.Tables[name]
	}
	return w, nil
}
