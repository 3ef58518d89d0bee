package peer

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// This file tells other regions which jobs are being read here, so that their workers flush sooner. Only freshness depends on it.

// watchEvery is how often a peer hears of a job that is still being read. It is less than half of the 5 s for which workers remember that.
const watchEvery = 2 * time.Second

// watches is what a shard and one peer know of each other's readers. It is safe for concurrent use.
type watches struct {
	streams atomic.Int32  // that the peer has opened, and on which it names the jobs that its region reads
	wake    chan struct{} // has a value when a watch is unsent

	mu     sync.Mutex
	noted  map[crdt.GenerationID]time.Time // the generations that were read here lately
	unsent map[crdt.GenerationID]bool      // some of those
}

func newWatches() *watches {
	return &watches{wake: make(chan struct{}, 1), noted: map[crdt.GenerationID]time.Time{}, unsent: map[crdt.GenerationID]bool{}}
}

// note has the peer told that a generation is being read here, unless it was just told.
func (w *watches) note(id crdt.GenerationID, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.noted[id]) < watchEvery {
		return
	}
	maps.DeleteFunc(w.noted, func(_ crdt.GenerationID, at time.Time) bool { return now.Sub(at) >= watchEvery })
	maps.DeleteFunc(w.unsent, func(id crdt.GenerationID, _ bool) bool { return w.noted[id].IsZero() })
	w.noted[id], w.unsent[id] = now, true
	clock.Wake(w.wake)
}

// take returns the generations that the peer is yet to be told of.
func (w *watches) take() (list [][]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.unsent {
		list = append(list, id[:])
	}
	clear(w.unsent)
	return list
}

// Watch tells the other regions that a generation's rows in the shard are being read, if this node leads the shard. It does not wait.
func (s *Shard) Watch(id crdt.GenerationID) {
	if s.leadership.Load() == nil || !s.replicates(id) {
		return
	}
	for _, p := range s.pullers {
		p.watches.note(id, time.Now())
	}
}

// replicates reports whether the shard knows a generation, and exchanges it with other regions.
func (s *Shard) replicates(id crdt.GenerationID) bool {
	g := s.o.Replica.State().Generation(id)
	return g != nil && !g.Regional()
}

// sendWatches sends the watches that are unsent.
func (s *session) sendWatches() error {
	list := s.watches.take()
	if len(list) == 0 {
		return nil
	}
	if err := s.stream.Send(&peerv1.PullRequest{Watched: list}); err != nil {
		return fmt.Errorf("pull: %w", err)
	}
	return nil
}

// takeWatches passes a puller's watches on to this region's workers.
func (s *Shard) takeWatches(ctx context.Context, list [][]byte) error {
	if len(list) > maxGenerations {
		return fmt.Errorf("%w: it reports queries of %d job versions, and the limit is %d. The replication stream is closed", ErrProtocol, len(list), maxGenerations)
	}
	for _, raw := range list {
		var id crdt.GenerationID
		if len(raw) != len(id) {
			return fmt.Errorf("%w: it reports queries of a job version whose id has %d bytes, not %d. The replication stream is closed", ErrProtocol, len(raw), len(id))
		}
		if copy(id[:], raw); s.replicates(id) {
			s.o.Watched(ctx, id)
		}
	}
	return nil
}

// expectWatches notes that a stream brings the watches of its region, if its first message says so. Call end when the stream ends.
func (s *Shard) expectWatches(first *peerv1.PullRequest) (end func()) {
	for _, p := range s.pullers {
		if first.SendsWatches && p.peer.Region == crdt.RegionID(first.Hello.Region) {
			p.watches.streams.Add(1)
			return func() {
				p.watches.streams.Add(-1)
				clock.Wake(s.watchesEnded)
			}
		}
	}
	return func() {}
}

// assumeWatches counts all jobs as watched while a region does not say what it reads, until ctx ends. That region may be cut off, or
// get this one's records through a third.
func (s *Shard) assumeWatches(ctx context.Context) {
	for {
		var again <-chan time.Time
		assumed := false
		for _, p := range s.pullers {
			if p.watches.streams.Load() == 0 {
				again = time.After(clock.Next(watchEvery))
				assumed = assumed || s.isMember(p.peer.Region)
			}
		}
		if assumed {
			s.o.Watched(ctx, crdt.GenerationID{})
		}
		select {
		case <-again:
		case <-s.watchesEnded:
		case <-ctx.Done():
			return
		}
	}
}
