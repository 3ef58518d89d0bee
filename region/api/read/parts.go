package read

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
)

// One command may change any number of rows. So a broadcast reads them in parts, and only as fast as its watchers take them.

const (
	// partBytes is about the most that the rows of a part take. smallPart replaces it while the node's queues are full.
	partBytes, smallPart = 256 << 10, 32 << 10
	// patience is how long a broadcast waits for a watcher to take a part.
	patience = 5 * time.Second
	// grace replaces patience while another watcher has nothing to do. It counts for each shard that the slow one reads.
	// On a busy machine a client that keeps up may pause for a good part of it.
	grace = time.Second
)

// share is a part of a node's memory. The zero share counts nothing, and is never full.
type share struct {
	*budget.Account
	most int
}

func (s share) full() bool { return s.Bytes() > s.most }

// collector gathers the rows of a flush. It tells the watchers each part but the last.
type collector struct {
	f     *broadcast
	ctx   context.Context
	part  *changes
	mask  *rowid.Mask
	bytes int // of its rows
	// deletes says that any row may be one whose slots have gone.
	deletes bool
}

// add takes a row, and gives it its public key. Nobody may modify it afterwards. gone says that it has no slots any more.
func (c *collector) add(r *rows.Row, gone bool) error {
	if c.bytes >= partBytes || c.bytes >= smallPart && c.f.queued.full() {
		full := c.part
		c.part, c.bytes, full.partial = full.like(), 0, true
		c.f.tell(c.ctx, full)
		c.f.awaitWatchers(c.ctx)
	}
	r.KeyValues = c.mask.Key(r)
	c.part.rows, c.bytes = append(c.part.rows, r), c.bytes+r.Size()
	c.part.vanish = c.part.vanish || gone || c.deletes
	return c.ctx.Err()
}

// awaitWatchers waits until the watchers have taken their queues. One that takes too long is left behind until it has.
func (f *broadcast) awaitWatchers(ctx context.Context) {
	for began := time.Now(); ctx.Err() == nil; {
		left := f.timeToTake(time.Since(began))
		if left <= 0 {
			return
		}
		select {
		case <-f.taken:
		case <-time.After(left):
		case <-ctx.Done():
		}
	}
}

// timeToTake returns how much longer the broadcast waits, after it has waited for some time.
func (f *broadcast) timeToTake(waited time.Duration) (left time.Duration) {
	var awaited []*watch
	idle := false
	f.each(func(w *watch) {
		w.mu.Lock()
		defer w.mu.Unlock()
		switch {
		case len(w.mu.queue) > 0 && !w.mu.lags:
			awaited = append(awaited, w)
		case w.mu.loan != nil || len(w.mu.queue) == 0 && !w.mu.sending:
			idle = true
		}
	})
	for _, w := range awaited {
		most := patience
		if idle {
			most = min(grace*time.Duration(max(w.shards, 1)), patience)
		}
		w.mu.Lock()
		w.mu.lags = waited >= most && len(w.mu.queue) > 0
		w.mu.Unlock()
		left = max(left, most-waited)
	}
	return left
}
