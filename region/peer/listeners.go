package peer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// A peer is late once it has been silent for lateAfter. That is noticed within lateEvery, and so before LeastSilence.
const lateAfter, lateEvery = LeastSilence / 2, LeastSilence / 3

// listeners are the sessions of one link, which share their servers' heartbeats. It is safe for concurrent use.
type listeners struct {
	mu       sync.Mutex
	last     uint64
	sessions map[uint64]*session // by number
	stop     context.CancelFunc  // ends watch
}

// add gives a session its number. The caller must remove it.
func (l *listeners) add(s *session) (number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.sessions) == 0 {
		var ctx context.Context
		ctx, l.stop = context.WithCancel(context.Background())
		l.sessions = map[uint64]*session{}
		go l.watch(ctx)
	}
	l.last++
	l.sessions[l.last] = s
	return l.last
}

func (l *listeners) remove(number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if delete(l.sessions, number); len(l.sessions) == 0 {
		l.stop()
	}
}

// watch stirs the shards whose peers are late, until ctx ends.
func (l *listeners) watch(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(lateEvery)) {
		now := time.Now()
		l.mu.Lock()
		for _, s := range l.sessions {
			if !s.punctual(now) {
				s.shard.stir()
			}
		}
		l.mu.Unlock()
	}
}

// take passes a heartbeat on to the sessions that it lists. It fails with ErrProtocol.
func (l *listeners) take(m *peerv1.Heartbeat) error {
	if len(m.Sent) != len(m.Streams) || len(m.Applied) != len(m.Streams) {
		return fmt.Errorf("%w: a heartbeat lists %d streams, but has %d counts and %d indexes; expected one of each per stream", ErrProtocol, len(m.Streams), len(m.Sent), len(m.Applied))
	}
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, number := range m.Streams {
		if s := l.sessions[number]; s != nil {
			s.takeHeartbeat(now, m.Sent[i], m.Applied[i])
		}
	}
	return nil
}

// takeHeartbeat counts a heartbeat as an empty message of the stream, unless it has overtaken one of the messages sent before it.
func (s *session) takeHeartbeat(now time.Time, sent, applied uint64) {
	s.queue.Lock()
	inOrder := s.queue.messages >= max(sent, 1) && s.queue.err == nil
	moved := inOrder && applied > s.queue.applied
	if moved {
		s.enqueue(queuedMessage{applied: applied})
	}
	s.queue.Unlock()
	if !inOrder {
		return
	}
	s.watch.reset()
	s.mu.Lock()
	defer s.mu.Unlock()
	if moved && !s.settled { // the index matters only for finding a gap
		clock.Wake(s.wake)
	}
	s.hear(now)
}

// hear notes a sign of life. The caller holds puller.mu.
func (s *session) hear(now time.Time) {
	s.in.heard = now
	if s.settled {
		s.in.level = now
	}
}

// punctual reports whether the peer has sent its summaries, and is not late.
func (p *puller) punctual(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.in.connected && now.Sub(p.in.heard) < lateAfter
}

// Calm reports whether all other regions are connected and punctual. If so, stirred is closed as soon as one of them reports a change or
// loses its stream, and well before one has been silent for LeastSilence.
func (s *Shard) Calm() (stirred <-chan struct{}, calm bool) {
	s.stirred.Lock()
	stirred = s.stirred.Next()
	s.stirred.Unlock()
	now := time.Now()
	for _, p := range s.pullers {
		if s.isMember(p.peer.Region) && !p.punctual(now) {
			return stirred, false
		}
	}
	return stirred, true
}

func (s *Shard) stir() {
	s.stirred.Lock()
	defer s.stirred.Unlock()
	s.stirred.Send()
}
