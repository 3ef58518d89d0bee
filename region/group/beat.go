package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/keyspace/clock"
)

// beat sends the heartbeats of all groups at the same moments, on all nodes whose clocks agree. The main cost of an idle
// group is waking the nodes, and this way all groups wake them once. Raft itself sends each heartbeat on its own, at random
// times.
type beat struct {
	every time.Duration

	mu struct {
		sync.Mutex
		hurried int           // calls that need an answer at once
		hurry   chan struct{} // closed while there are such
	}
}

// newBeat returns the beat of groups with those time-outs: heartbeats still come often enough for the leader's lease.
func newBeat(cfg *Config) *beat {
	b := &beat{every: max(min(cfg.HeartbeatTimeout*2/15, (cfg.LeaderLeaseTimeout-cfg.HeartbeatTimeout/5)/2), time.Millisecond)}
	b.mu.hurry = make(chan struct{})
	return b
}

// await waits for the next moment for heartbeats. It returns at once if someone is waiting for the answers, and with an
// error when closed is closed.
func (b *beat) await(closed <-chan struct{}) error {
	b.mu.Lock()
	hurry := b.mu.hurry
	b.mu.Unlock()
	next := time.NewTimer(clock.Next(b.every))
	defer next.Stop()
	select {
	case <-next.C:
	case <-hurry:
	case <-closed:
		return raft.ErrTransportShutdown
	}
	return nil
}

// now makes heartbeats go out at once until done is called.
func (b *beat) now() (done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.hurried++; b.mu.hurried == 1 {
		close(b.mu.hurry)
	}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.mu.hurried--; b.mu.hurried == 0 {
			b.mu.hurry = make(chan struct{})
		}
	}
}
