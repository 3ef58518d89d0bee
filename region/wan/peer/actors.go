package peer

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group"
)

// Each region numbers its writes to the tables that all regions write, and the others know from the numbers what they have.
// A region started from an old copy of its disks doesn't know which numbers it has used. That does no harm, because
// each leader of a shard numbers its writes as a new actor (table.ActorOf).

// steadyFor is how long a shard must have had leaders without a break to prove that its whole region was not started from
// old disks.
const steadyFor = 30 * time.Second

// leadership is one uninterrupted period of leading the shard.
type leadership struct {
	began  time.Time
	ended  <-chan struct{}
	steady bool // earlier leaders have already recovered what the region may have forgotten

	mu    sync.Mutex
	actor table.Actor // drawn for this leadership; 0 for not yet
}

func (s *Shard) newLeadership(ctx context.Context, now time.Time) *leadership {
	return &leadership{began: now, ended: ctx.Done(), steady: s.o.LeaderUptime != nil && s.o.LeaderUptime() >= steadyFor}
}

// deposed returns a channel that is closed when the present leadership ends, or nil if there is none.
func (s *Shard) deposed() <-chan struct{} {
	if now := s.leadership.Load(); now != nil && !clock.Closed(now.ended) {
		return now.ended
	}
	return nil
}

// Actor returns the actor as which the region writes tables while this node leads the shard; it writes once the shard has begun as that
// actor. It returns 0 if this node has only begun to lead.
func (s *Shard) Actor() table.Actor {
	st, now := s.o.Replica.State(), s.leadership.Load()
	t := st.Tables()
	if now == nil {
		return 0
	}
	now.mu.Lock()
	defer now.mu.Unlock()
	if _, used := t.Tips[now.actor]; now.actor == 0 || used && t.Actor != now.actor { // a late command of an earlier leadership has ended it
		var random [8]byte
		_, _ = rand.Read(random[:]) // it never fails
		now.actor = table.ActorOf(s.Member(), binary.LittleEndian.Uint64(random[:]))
	}
	return now.actor
}

// Numbers returns the actor under which the region's clients write to tables. It fails while there is none.
func (s *Shard) Numbers() (table.Actor, error) {
	a := s.Actor()
	if a == 0 || s.o.Replica.State().Tables().Actor != a {
		return 0, fmt.Errorf("%w: this node has just become the shard's leader, and is not ready yet", group.ErrUnavailable)
	}
	return a, nil
}

// MayBegin reports whether the shard may begin as a drawn actor. Safety would allow it at once. But clients of a region that was started
// from old disks should find what they wrote before, so the shard waits for that, for silence at most.
func (s *Shard) MayBegin(silence time.Duration) bool {
	now := s.leadership.Load()
	return now != nil && (time.Since(now.began) >= silence || s.CheckRecovered(silence) == nil)
}

// CheckRecovered fails while another region holds, or may hold, writes to tables of this region that this shard lacks: then this
// region was started from an old copy of its disks, and the others give it back what it forgot. Every region that answers
// must have reported what it holds; one that was silent for longer than silence counts as unreachable.
func (s *Shard) CheckRecovered(silence time.Duration) error {
	now := s.leadership.Load()
	if now == nil {
		return fmt.Errorf("%w: this node has just become the shard's leader, and is not ready yet", group.ErrUnavailable)
	}
	for _, p := range s.pullers {
		p.lockUpToDate()
		told, answered := p.in.reported.tips, p.in.answered
		if p.in.heard.After(answered) {
			answered = p.in.heard
		}
		p.mu.Unlock()
		own := table.Tips{}
		for a, tip := range told {
			if a.Member() == s.Member() {
				own[a] = tip
			}
		}
		n := entriesBehind(s.o.Replica.State().Tables(), own) // read last: what was told may be of this moment
		switch {
		case !s.isMember(p.peer.Region):
		case n > 0:
			return fmt.Errorf("%w: this region has lost %d of its own table writes, and is recovering them from region %s; try again shortly", group.ErrUnavailable,
				n, p.peer.Region)
		case told == nil && !now.steady && time.Since(answered) < silence:
			return fmt.Errorf("%w: this region is waiting for region %s to confirm that none of this region's table writes were lost; this is temporary", group.ErrUnavailable, p.peer.Region)
		}
	}
	return nil
}
