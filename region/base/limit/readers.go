package limit

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/internal/pace"
)

const (
	// scanBytes and shardBytes estimate what a scan holds: rows on their way, and the blocks of each shard's iterators.
	scanBytes  = 2 << 20
	shardBytes = 128 << 10
	// openShard estimates the work of beginning to read a shard. A scan pays it first, since many short scans add up.
	openShard = 30 * time.Microsecond
	// slowClient is how long a scan waits for its client before it gives its place to another.
	slowClient = time.Second
	// rowWeight is the work for a row in all, by that of reading it: it is also merged, encoded, decoded and collected.
	rowWeight = 3
)

// Readers is the part of a node's cores and memory that reads may take. They queue for it. It is safe for concurrent use.
type Readers struct {
	Cores *pace.Share

	most   int64
	memory *semaphore.Weighted
	queued atomic.Int64
}

// NewReaders returns a share of that many cores and bytes.
func NewReaders(cores float64, bytes int64) *Readers {
	return &Readers{Cores: pace.NewShare(cores), most: bytes, memory: semaphore.NewWeighted(bytes)}
}

// Queued returns the number of scans that wait for a place.
func (r *Readers) Queued() int64 { return r.queued.Load() }

// Meter returns a meter for reading one shard's rows.
func (r *Readers) Meter(ctx context.Context) *pace.Meter {
	m := pace.NewMeter(pace.With(ctx, r.Cores))
	m.Weight = rowWeight
	return m
}

// Place is a scan's part of the readers' memory.
type Place struct {
	// Release frees the place. It may be called twice.
	Release func()
}

// Admit waits for a place for a scan of that many shards, or until ctx ends. No scan takes more than a quarter of the memory.
func (r *Readers) Admit(ctx context.Context, shards int) (Place, error) {
	r.queued.Add(1)
	defer r.queued.Add(-1)
	bytes := min(scanBytes+int64(shards)*shardBytes, r.most/4)
	if err := r.memory.Acquire(ctx, bytes); err != nil {
		return Place{}, err
	}
	p := Place{Release: sync.OnceFunc(func() {
		r.memory.Release(bytes)
	})}
	if err := r.Cores.Spend(ctx, time.Duration(shards)*openShard); err != nil {
		p.Release()
		return Place{}, err
	}
	return p, nil
}

// Send calls send. If the client keeps it waiting, the scan goes on without a place, and only the limit on scans bounds it.
func (p Place) Send(send func() error) error {
	defer time.AfterFunc(slowClient, p.Release).Stop()
	return send()
}
