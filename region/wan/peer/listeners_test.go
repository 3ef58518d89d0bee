package peer

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// Otherwise the puller would trust idle flags that a message under way withdraws, and move its cursor past entries that it lacks.
func TestAHeartbeatThatOvertakesAMessageCountsForNothing(t *testing.T) {
	conn := new(link)
	s := &session{puller: &puller{shard: new(Shard)}, watch: conn.watch(time.Hour, func() {})}
	s.in.session = s
	defer s.watch.stop()
	number := conn.listeners.add(s)
	defer conn.listeners.remove(number)
	beat := &peerv1.Heartbeat{Streams: []uint64{number, number + 1}, Sent: []uint64{2, 1}, Applied: []uint64{9, 5}}
	for _, came := range []uint64{1, 2} {
		s.queue.messages = came
		if err := conn.listeners.take(beat); err != nil {
			t.Fatal(err)
		}
		s.lockUpToDate()
		heard := s.in.heard
		s.mu.Unlock()
		if counts := came == 2; heard.IsZero() == counts || (s.queue.applied == 9) != counts {
			t.Errorf("after %d of 2 messages: heard at %v, applied up to %d", came, heard, s.queue.applied)
		}
	}
	beat.Sent = nil
	if err := conn.listeners.take(beat); !errors.Is(err, ErrProtocol) {
		t.Errorf("a heartbeat without counts: %v", err)
	}
}

func TestAStreamThatHeartbeatsNoLongerListIsGivenUpOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silence = 1500 * time.Millisecond
		conn, givenUp := new(link), make(chan time.Time, 1)
		s := &session{puller: &puller{shard: new(Shard)}, watch: conn.watch(silence, func() { givenUp <- time.Now() }), wake: make(chan struct{}, 1)}
		s.in.session, s.in.connected, s.in.heard, s.queue.messages = s, true, time.Now(), 1
		defer s.watch.stop()
		number := conn.listeners.add(s)
		defer conn.listeners.remove(number)
		for range 100 {
			clock.Sleep(t.Context(), 97*time.Millisecond)
			if err := conn.listeners.take(&peerv1.Heartbeat{Streams: []uint64{number}, Sent: []uint64{1}, Applied: []uint64{0}}); err != nil {
				t.Fatal(err)
			}
		}
		last := time.Now()
		if len(s.wake) > 0 || len(givenUp) > 0 {
			t.Fatal("a session that heartbeats list was woken or given up")
		}
		clock.Sleep(t.Context(), time.Minute)
		if len(givenUp) == 0 || (<-givenUp).Sub(last) != silence || len(s.wake) == 0 {
			t.Errorf("the session was not woken for its keepalives, or not given up after %v", silence)
		}
	})
}

// leadingReplica has what a heartbeat needs.
type leadingReplica struct {
	Replica
	deposed bool
}

func (r *leadingReplica) IsLeader() bool { return !r.deposed }
func (r *leadingReplica) Busy() bool     { return false }

// waitingStreams returns a heartbeat of streams 1 to n, and a function that returns its next message, or nil.
func waitingStreams(n uint64, r Replica) (*heartbeat, func() *peerv1.Heartbeat) {
	h := &heartbeat{shared: true, carry: make(chan *peerv1.Heartbeat, 1)}
	for i := range n {
		h.members = append(h.members, &member{number: i + 1, replica: r, speak: make(chan struct{}, 1), heard: time.Now(), waits: true, notified: true})
	}
	return h, func() *peerv1.Heartbeat {
		if h.beat(); len(h.carry) == 0 {
			return nil
		}
		return <-h.carry
	}
}

// A stream that a load balancer or a forwarding node has lost must end, although others of its link go on.
func TestAReplyToAHeartbeatKeepsOnlyTheStreamsThatItNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, beat := waitingStreams(3, new(leadingReplica))
		replies := 0
		for range 600 {
			if clock.Sleep(t.Context(), 100*time.Millisecond); beat().GetReplyRequested() {
				replies++
				h.takeReply(time.Now(), []uint64{1, 3})
			}
		}
		if listed := beat().GetStreams(); replies > 21 || !slices.Equal(listed, []uint64{1, 3}) || len(h.members[1].speak) == 0 {
			t.Errorf("after a minute with %d replies, the heartbeat lists %v", replies, listed)
		}
	})
}

func TestTheNextHeartbeatListsNoShardOfANodeWhoseDiskStalls(t *testing.T) {
	r := new(leadingReplica)
	_, beat := waitingStreams(8, r)
	before := beat()
	r.deposed = true
	if after := beat(); len(before.GetStreams()) != 8 || after != nil {
		t.Errorf("before: %v; after: %v", before, after)
	}
}
