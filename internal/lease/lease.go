// Package lease shares a few connections among writers to many targets, so that a target that hangs leaves room for the others.
package lease

import (
	"context"
	"slices"
	"sync"
)

// Pool leases numbered connections. A target gets at most half of what the others leave, and one connection after a failure. The targets
// that wait take turns, and the writers of each are served in order. It is safe for concurrent use.
type Pool struct {
	each int // the most connections of one target

	mu      sync.Mutex
	free    []int              // the last one is leased next, so that few connections are open while few do
	targets map[string]*target // those that hold a connection, wait for one, or have failed
	turns   []*target          // those that wait, the next one first
}

// target is what a pool knows of the writers to one place.
type target struct {
	name    string
	held    int
	failing bool // the last lease has ended in a failure
	waiting []*Lease
}

// Lease is a connection that is leased, or waited for.
type Lease struct {
	// Connection is its number, from 0.
	Connection int

	pool    *Pool
	target  *target
	granted chan struct{} // closed under the pool's lock
}

// NewPool returns a pool of that many connections, of which one target gets at most each.
func NewPool(connections, each int) *Pool {
	p := &Pool{each: each, targets: make(map[string]*target)}
	for i := range connections {
		p.free = append(p.free, connections-1-i)
	}
	return p
}

// Acquire waits for a connection. The caller must release it, and must not wait for another one meanwhile.
func (p *Pool) Acquire(ctx context.Context, name string) (*Lease, error) {
	p.mu.Lock()
	t := p.targets[name]
	if t == nil {
		t = &target{name: name}
		p.targets[name] = t
	}
	if len(t.waiting) == 0 {
		p.turns = append(p.turns, t)
	}
	l := &Lease{pool: p, target: t, granted: make(chan struct{})}
	t.waiting = append(t.waiting, l)
	p.grant()
	p.mu.Unlock()
	select {
	case <-l.granted:
		return l, nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(t.waiting, l)
	if i < 0 { // it was granted meanwhile
		return l, nil
	}
	t.waiting = slices.Delete(t.waiting, i, i+1)
	if len(t.waiting) == 0 {
		p.turns = slices.DeleteFunc(p.turns, func(other *target) bool { return other == t })
	}
	p.forget(t)
	return nil, context.Cause(ctx)
}

// Release ends a lease, and notes how it went.
func (l *Lease) Release(failed bool) {
	p, t := l.pool, l.target
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, l.Connection)
	t.held, t.failing = t.held-1, failed
	p.forget(t)
	p.grant()
}

// forget drops a target if there is nothing to know of it.
func (p *Pool) forget(t *target) {
	if t.held == 0 && len(t.waiting) == 0 && !t.failing {
		delete(p.targets, t.name)
	}
}

// grant leases connections to all who wait and may have one. It passes only targets that hold one, so its cost does not grow with the writers.
func (p *Pool) grant() {
	for i := 0; i < len(p.turns) && len(p.free) > 0; {
		t, last := p.turns[i], len(p.free)-1
		if t.held > last || t.held == p.each || t.held > 0 && t.failing {
			i++
			continue
		}
		l := t.waiting[0]
		l.Connection, p.free, t.waiting = p.free[last], p.free[:last], t.waiting[1:]
		t.held++
		close(l.granted)
		copy(p.turns[1:], p.turns[:i]) // those that were passed keep their places
		p.turns = p.turns[1:]
		if len(t.waiting) > 0 {
			p.turns = append(p.turns, t)
		}
	}
}
