package clock

import (
	"context"
	"testing"
	"time"
)

func TestThoseWhoWaitForTheNextMomentDoSoTogether(t *testing.T) {
	const every = time.Hour
	at := func() time.Time { return time.Now().Add(Next(every)).Round(time.Minute) }
	first := at()
	if second := at(); !second.Equal(first) || first.UnixNano()%int64(every) != 0 {
		t.Errorf("%v and %v", first, second)
	}
}

func TestASignalWakesThoseWhoAskedBefore(t *testing.T) {
	var s Signal
	s.Send() // nobody waits
	first, second := s.Next(), s.Next()
	if Closed(first) {
		t.Fatal("a waiter was woken by what was sent before it asked")
	}
	if s.Send(); !Closed(first) || !Closed(second) || Closed(s.Next()) {
		t.Errorf("after Send: first %t, second %t, a later one %t", Closed(first), Closed(second), Closed(s.Next()))
	}
}

func TestStopWaitsForATaskBeside(t *testing.T) {
	var ended error
	stop := Beside(t.Context(), func(ctx context.Context) { ended = Await(ctx, make(chan int)) })
	if stop(); ended != context.Canceled {
		t.Errorf("the task ended with %v", ended)
	}
}
