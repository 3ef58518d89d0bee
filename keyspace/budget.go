package keyspace

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// mergeCredit is how much unused time a budget keeps, so that a few merges follow each other without a pause.
const mergeCredit = 5 * time.Second

// MergeBudget is what the stores of a process may spend on merging cold files: one merge at a time, at a bounded rate, and only
// with disk space to spare. It is safe for concurrent use.
type MergeBudget struct {
	rate   float64
	spare  func() int64
	turn   chan struct{} // held during a merge and the pause after it
	earned time.Time     // when all merges so far are paid for; guarded by turn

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
