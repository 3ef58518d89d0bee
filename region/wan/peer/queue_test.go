package peer

import (
	"testing"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// Messages that wait are worked on together: each alone would wait for a commit of its own.
func TestWaitingMessagesAreJoined(t *testing.T) {
	entry := func(index uint64) []*peerv1.Entry { return []*peerv1.Entry{{Index: index}} }
	s := &session{}
	s.enqueue(queuedMessage{entries: entry(1), applied: 1})
	s.enqueue(queuedMessage{entries: entry(2), applied: 2})
	s.enqueue(queuedMessage{applied: 3})
	items, err := s.dequeue()
	if err != nil || len(items) != 1 {
		t.Fatalf("%v, %v", items, err)
	}
	if x := items[0]; len(x.entries) != 2 || x.entries[1].Index != 2 || x.applied != 3 {
		t.Errorf("%+v", x)
	}
}
