package service

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
)

// barrierWithin bounds the wait at one barrier, which a seal or a restore can put out of reach. The caller tries again with a new one.
const barrierWithin = 2 * time.Minute

// AwaitRegion implements emission.Config.AwaitRegion. A barrier covers all shards, so the node's leaders share theirs.
func (s *Server) AwaitRegion(ctx context.Context, topic string, region crdt.RegionID) error {
	wait, _ := s.regionWaits.LoadOrStore([2]string{topic, string(region)}, newSharedWait())
	return wait.(*sharedWait).do(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, barrierWithin)
		defer cancel()
		in := &mirrorv1.AwaitRequest{Topic: topic, Region: string(region)}
		for waitsFor := "its rows"; ; {
			out, err := mirrorService{Server: s}.Await(ctx, in)
			if err != nil {
				return fmt.Errorf("topic %s in %s may still be waiting for %s: %s", topic, region, waitsFor, status.Convert(err).Message())
			}
			if len(out.GetPending()) == 0 {
				return nil
			}
			in.Pending, waitsFor = out.GetPending(), out.GetWaitsFor()
		}
	})
}

// sharedWait runs one wait at a time. As in a group commit, its result serves all callers that arrived before it began.
type sharedWait struct {
	begun atomic.Uint64
	turn  chan struct{} // a lock for the rest
	ended uint64        // the number of the last wait with a result
	err   error
}

func newSharedWait() *sharedWait { return &sharedWait{turn: make(chan struct{}, 1)} }

func (w *sharedWait) do(ctx context.Context, wait func() error) error {
	arrived := w.begun.Load()
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.ended > arrived {
		return w.err
	}
	number := w.begun.Add(1)
	err := wait()
	if ctx.Err() == nil { // one caller's cancellation is no result for the others
		w.ended, w.err = number, err
	}
	return err
}
