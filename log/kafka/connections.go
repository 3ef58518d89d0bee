package kafka

import (
	"context"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/mutant"
)

// connectionPool leases the numbered connections to one broker, each for one produce request. A broker answers a connection's requests in order, so
// a request that hangs would hold up all behind it.
//
// Requests are served in order, but those for the same topics get at most half of what the others leave, and one connection after a failure.
// So a topic that hangs leaves room for the others.
type connectionPool struct {
	mu      sync.Mutex
	free    []int // the last one is leased next, so that few connections are open while few do
	waiting []*lease
	held    map[string]int  // by topics
	failing map[string]bool // topics whose last request failed
}

// lease is a connection that is leased, or waited for.
type lease struct {
	topics     string
	connection int           // set when granted is closed
	granted    chan struct{} // closed under the pool's lock
}

func newConnectionPool(connections int) *connectionPool {
	l := &connectionPool{held: make(map[string]int), failing: make(map[string]bool)}
	for i := range connections {
		l.free = append(l.free, connections-1-i)
	}
	return l
}

// acquire waits for a connection. The caller must release it.
func (l *connectionPool) acquire(ctx context.Context, topics string) (*lease, error) {
	n := &lease{topics: topics, granted: make(chan struct{})}
	l.mu.Lock()
	l.waiting = append(l.waiting, n)
	l.grant()
	l.mu.Unlock()
	select {
	case <-n.granted:
		return n, nil
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.waiting, n)
	if i < 0 { // it was granted meanwhile
		return n, nil
	}
	l.waiting = slices.Delete(l.waiting, i, i+1)
	return nil, context.Cause(ctx)
}

// release ends a lease, and notes how its request went.
func (l *connectionPool) release(n *lease, failed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append(l.free, n.connection)
	l.held[n.topics]--
	if l.held[n.topics] == 0 {
		delete(l.held, n.topics)
	}
	if delete(l.failing, n.topics); failed {
		l.failing[n.topics] = true
	}
	l.grant()
}

// grant leases connections to all who wait and may have one.
func (l *connectionPool) grant() {
	for i := 0; i < len(l.waiting) && len(l.free) > 0; {
		n, last := l.waiting[i], len(l.free)-1
		held := l.held[n.topics]
		if (held > last || held > 0 && l.failing[n.topics]) && !mutant.On("one-topic-takes-all-connections") {
			i++
			continue
		}
		n.connection, l.free = l.free[last], l.free[:last]
		l.held[n.topics]++
		l.waiting = slices.Delete(l.waiting, i, i+1)
		close(n.granted)
	}
}
