package keyspace

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// MergeBudget is what the stores of a process may spend on merging cold files: one merge at a time, for a share of the time, and only
// with disk space to spare. It is safe for concurrent use.
type MergeBudget struct {
	share float64
	spare func() int64
	turn  chan struct{} // held during a merge and the pause after it

	merges, bytes, postponed atomic.Uint64
}

// NewMergeBudget returns a budget for a share of the time, above 0 and up to 1. spare returns the bytes of disk that a merge may fill.
func NewMergeBudget(share float64, spare func() int64) *MergeBudget {
	return &MergeBudget{share: share, spare: spare, turn: make(chan struct{}, 1)}
}

// Merges returns how many merges have ended.
func (b *MergeBudget) Merges() uint64 { return b.merges.Load() }

// Bytes returns the size of the files that merges have rewritten.
func (b *MergeBudget) Bytes() uint64 { return b.bytes.Load() }

// Postponed returns how often a merge was put off for lack of disk space.
func (b *MergeBudget) Postponed() uint64 { return b.postponed.Load() }

// spend calls work in its turn, and then pauses to keep the share. It fails only if ctx ends before that turn.
func (b *MergeBudget) spend(ctx context.Context, work func()) error {
	select {
	case b.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-b.turn }()
	began := time.Now()
	work()
	clock.Sleep(ctx, time.Duration(float64(time.Since(began))*(1/b.share-1)))
	return nil
}
