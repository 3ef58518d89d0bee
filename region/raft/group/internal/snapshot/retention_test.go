package snapshot

import (
	"testing"
	"time"
)

func TestTheLogIsRetainedUntilAFollowerHasCaughtUp(t *testing.T) {
	var h retention
	now := time.Now()
	if _, ok := h.lowest(now); ok {
		t.Fatal("held for nobody")
	}
	h.need("a", 10)
	h.need("b", 20)
	h.reached("a", 100, 100) // of an earlier log: the snapshot is not there yet
	if at, ok := h.lowest(now); !ok || at != 10 {
		t.Fatalf("%d, %v", at, ok)
	}
	h.sent("a", true)
	h.reached("a", 50, 100)
	if at, _ := h.lowest(now); at != 20 {
		t.Fatalf("%d", at)
	}
	h.sent("b", false)
	if at, _ := h.lowest(now); at != 50 {
		t.Fatalf("%d", at)
	}
	h.reached("a", 100, 100)
	if at, ok := h.lowest(now); ok {
		t.Fatalf("%d is held for a member that has everything", at)
	}
	h.need("c", 5)
	if _, ok := h.lowest(now.Add(2 * retainFor)); ok {
		t.Fatal("held for one that is gone")
	}
}
