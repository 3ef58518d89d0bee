package peer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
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

// listener is a session as its link sees it. A heartbeat that repeats the last one touches nothing else of the session.
type listener struct {
	// While a stream is covered, heartbeats with sent and applied count for it, and listeners.watch stands in for its watchdog.
	// All three are guarded by listeners.mu.
	covered       bool
	sent, applied uint64

	heard    atomic.Pointer[time.Time] // when the last heartbeat that counts came; nil for never
	ended    atomic.Bool               // the stream has failed
	idle     atomic.Bool               // the session has nothing to do, and may send no keepalives
	replyDue atomic.Bool               // the stream has carried a heartbeat that requests a reply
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

// idle returns the numbers of the idle sessions and of the one that replies, in ascending order.
func (l *listeners) idle(replies *session) []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]uint64, 0, len(l.sessions))
	for number, s := range l.sessions {
		if s == replies || s.listener.idle.Load() {
			list = append(list, number)
		}
	}
	slices.Sort(list)
	return list
}

// watch wakes the sessions and stirs the shards whose peers are late, until ctx ends.
func (l *listeners) watch(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(lateEvery)) {
		now := time.Now()
		l.mu.Lock()
		for _, s := range l.sessions {
			if x := &s.listener; x.covered {
				silence := now.Sub(*x.heard.Load())
				if silence < lateAfter {
					continue
				}
				x.covered = false
				s.watch.resume(silence)
			}
			if !s.punctual(now) {
				s.shard.stir()
				clock.Wake(s.wake) // it has to send keepalives: a large message may be under way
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
		s := l.sessions[number]
		if s == nil {
			continue
		}
		x, sent, applied := &s.listener, m.Sent[i], m.Applied[i]
		repeated := x.covered && x.sent == sent && x.applied == applied
		if !x.ended.Load() && (repeated || s.cover(sent, applied)) {
			x.heard.Store(&now)
		}
	}
	return nil
}

// cover takes a heartbeat as an empty message of the stream. It returns false if that has overtaken one of the messages sent before it.
// The caller holds listeners.mu.
func (s *session) cover(sent, applied uint64) bool {
	s.queue.Lock()
	inOrder := s.queue.messages >= max(sent, 1)
	moved := inOrder && applied > s.queue.applied
	if moved {
		s.enqueue(queuedMessage{applied: applied})
	}
	s.queue.Unlock()
	if !inOrder {
		return false
	}
	s.listener.covered, s.listener.sent, s.listener.applied = true, sent, applied
	s.watch.suspend()
	s.mu.Lock()
	defer s.mu.Unlock()
	if moved && !s.settled { // the index matters only for finding a gap
		clock.Wake(s.wake)
	}
	return true
}

// lockUpToDate locks mu, and adds the latest heartbeat to in.heard and in.level. Call it before reading those, or unsettling the session.
func (p *puller) lockUpToDate() {
	p.mu.Lock()
	if s := p.in.session; s != nil {
		if at := s.listener.heard.Load(); at != nil && at.After(p.in.heard) {
			s.hear(*at)
		}
	}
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
	p.lockUpToDate()
	defer p.mu.Unlock()
	return p.in.connected && now.Sub(p.in.heard) < lateAfter
}

// Calm reports whether all other regions are connected and punctual. If so, stirred is closed as soon as one of them reports a change or
// loses its stream, and well before one has been silent for LeastSilence.
func (s *Shard) Calm() (stirred <-chan struct{}, calm bool) {
	stirred = s.nextStir()
	now := time.Now()
	for _, p := range s.pullers {
		if s.isMember(p.peer.Region) && !p.punctual(now) {
			return stirred, false
		}
	}
	return stirred, true
}

func (s *Shard) nextStir() <-chan struct{} {
	s.stirred.Lock()
	defer s.stirred.Unlock()
	return s.stirred.Next()
}

func (s *Shard) stir() {
	s.stirred.Lock()
	defer s.stirred.Unlock()
	s.stirred.Send()
}
