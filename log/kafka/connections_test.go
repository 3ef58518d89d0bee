package kafka

import (
	"context"
	"testing"
)

// borrowAll returns the loans that topics get without a wait.
func borrowAll(l *connectionPool, topics string) (loans []*lease) {
	over, cancel := context.WithCancel(context.Background())
	cancel()
	for {
		n, err := l.acquire(over, topics)
		if err != nil {
			return loans
		}
		loans = append(loans, n)
	}
}

func TestTopicsGetHalfOfWhatIsLeftAndOneAfterAFailure(t *testing.T) {
	l := newConnectionPool(8)
	a, b := borrowAll(l, "a"), borrowAll(l, "b")
	if len(a) != 4 || len(b) != 2 {
		t.Fatalf("of 8 connections the first topic gets %d, and the second %d", len(a), len(b))
	}
	for _, n := range a {
		l.release(n, true)
	}
	if a = borrowAll(l, "a"); len(a) != 1 {
		t.Fatalf("a topic gets %d connections after a failure", len(a))
	}
	l.release(a[0], false)
	if a = borrowAll(l, "a"); len(a) != 3 {
		t.Errorf("a topic gets %d of 6 connections after a success", len(a))
	}
}
