package keyspace

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// mergeCredit is how much unused time a budget keeps, so that a few merges follow each other without a pause.
const mergeCredit = 5 * time.Second

// The stores count as in a backlog while they take in more than a backlogShare-th of the rate of merges. That begins when they are
// backlogLead ahead of this pace, and ends at most backlogTail after their last write.
const (
	backlogShare = 16
	backlogLead  = time.Second
	backlogTail  = 2 * time.Second
)

// MergeBudget is what the stores of a process may spend on merging files: one merge at a time, at a bounded rate, and only
// with disk space to spare. It is safe for concurrent use.
type MergeBudget struct {
	rate   float64
	spare  func() int64
	turn   chan struct{} // held during a merge and the pause after it
	earned time.Time     // when all merges so far are paid for; guarded by turn

	mu    sync.Mutex
	paced time.Time // when the writes so far would end at the pace of backlogShare

	merges, bytes, postponed atomic.Uint64
}

// NewMergeBudget returns a budget for rewriting so many bytes a second. spare returns the bytes of disk that a merge may fill.
func NewMergeBudget(rate float64, spare func() int64) *MergeBudget {
	return &MergeBudget{rate: rate, spare: spare, turn: make(chan struct{}, 1)}
}

// Merges returns how many merges have ended.
func (b *MergeBudget) Merges() uint64 { return b.merges.Load() }

// Bytes returns the size of the files that merges have rewritten.
func (b *MergeBudget) Bytes() uint64 { return b.bytes.Load() }

// Postponed returns how often a merge was put off for lack of disk space.
func (b *MergeBudget) Postponed() uint64 { return b.postponed.Load() }

// noteWrite counts bytes that a store has taken in.
func (b *MergeBudget) noteWrite(now time.Time, bytes int64) {
	takes := time.Duration(float64(max(bytes, 0)) * backlogShare / b.rate * float64(time.Second))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.paced = now.Add(min(max(b.paced.Sub(now), 0)+takes, backlogLead+backlogTail))
}

// inBacklog reports whether the stores are written so fast that merges would take CPU time from their jobs.
func (b *MergeBudget) inBacklog(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.paced.Sub(now) > backlogLead
}

// rewrite calls merge and counts it, if the disk has room for so many bytes. The old files go only after the new ones are whole, and a
// compaction that runs out of space is fatal.
func (b *MergeBudget) rewrite(bytes int64, merge func() error) error {
	if spare := b.spare(); bytes > spare {
		b.postponed.Add(1)
		return fmt.Errorf("compaction of the state store is postponed: it needs up to %d bytes of disk, and only %d are available; free some disk space", bytes, max(spare, 0))
	}
	if err := merge(); err != nil {
		return err
	}
	b.merges.Add(1)
	b.bytes.Add(uint64(bytes))
	return nil
}

// spend calls merge in its turn, and then pauses until the bytes that it has rewritten are earned. It fails only if ctx ends before that turn.
func (b *MergeBudget) spend(ctx context.Context, merge func() (bytes int64)) error {
	select {
	case b.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-b.turn }()
	if earliest := time.Now().Add(-mergeCredit); b.earned.Before(earliest) {
		b.earned = earliest
	}
	b.earned = b.earned.Add(time.Duration(float64(merge()) / b.rate * float64(time.Second)))
	clock.Sleep(ctx, time.Until(b.earned))
	return nil
}
