package keyspace

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/pace"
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
	rate  float64
	spare func() int64
	turn  chan struct{} // held during a merge and the pause after it

	merged  pace.Bucket // pays for merges at the rate
	written pace.Bucket // pays for writes at a backlogShare-th of it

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
	b.written.Pay(now, takes, 0)
	b.written.CapDebt(now, backlogLead+backlogTail)
}

// inBacklog reports whether the stores are written so fast that merges would take CPU time from their jobs.
func (b *MergeBudget) inBacklog(now time.Time) bool {
	return b.written.Debt(now) > backlogLead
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
	began := time.Now() // the time that the merge takes earns its bytes too
	wait := b.merged.Pay(began, time.Duration(float64(merge())/b.rate*float64(time.Second)), mergeCredit)
	clock.Sleep(ctx, wait-time.Since(began))
	return nil
}
