package peer

import (
	"errors"
	"testing"
	"time"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// Otherwise the puller would trust idle flags that a message under way withdraws, and move its cursor past entries that it lacks.
func TestAHeartbeatThatOvertakesAMessageCountsForNothing(t *testing.T) {
	conn := new(link)
	s := &session{puller: &puller{shard: new(Shard)}, watch: conn.watch(time.Hour, func() {})}
	defer s.watch.stop()
	number := conn.listeners.add(s)
	defer conn.listeners.remove(number)
	beat := &peerv1.Heartbeat{Streams: []uint64{number, number + 1}, Sent: []uint64{2, 1}, Applied: []uint64{9, 5}}
	for _, came := range []uint64{1, 2} {
		s.queue.messages = came
		if err := conn.listeners.take(beat); err != nil {
			t.Fatal(err)
		}
		if counts := came == 2; s.in.heard.IsZero() == counts || (s.queue.applied == 9) != counts {
			t.Errorf("after %d of 2 messages: heard at %v, applied up to %d", came, s.in.heard, s.queue.applied)
		}
	}
	beat.Sent = nil
	if err := conn.listeners.take(beat); !errors.Is(err, ErrProtocol) {
		t.Errorf("a heartbeat without counts: %v", err)
	}
}
