package clock

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Poller tests conditions on behalf of goroutines that wait. One timer then serves them all, and none is woken for nothing.
// The zero Poller is ready. It is safe for concurrent use.
type Poller struct {
	mu     sync.Mutex
	groups map[time.Duration]*pollGroup
}

// pollGroup has the conditions of one interval.
type pollGroup struct {
	conditions []*condition
	stop       context.CancelFunc
}

type condition struct {
	holds func(now time.Time) bool
	ended chan struct{} // nil once it is closed
}

// While calls holds at each multiple of every, and closes ended when that returns false. holds must not wait. The caller must call stop,
// after which holds is not running and is not called again.
func (p *Poller) While(every time.Duration, holds func(now time.Time) bool) (ended <-chan struct{}, stop func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.groups[every]
	if g == nil {
		if p.groups == nil {
			p.groups = map[time.Duration]*pollGroup{}
		}
		ctx, cancel := context.WithCancel(context.Background())
		g = &pollGroup{stop: cancel}
		p.groups[every] = g
		go func() {
			for Sleep(ctx, Next(every)) {
				p.poll(g)
			}
		}()
	}
	c := &condition{holds, make(chan struct{})}
	g.conditions = append(g.conditions, c)
	return c.ended, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		g.conditions = slices.DeleteFunc(g.conditions, func(x *condition) bool { return x == c })
		if len(g.conditions) == 0 {
			g.stop()
			delete(p.groups, every)
		}
	}
}

func (p *Poller) poll(g *pollGroup) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for _, c := range g.conditions {
		if c.ended != nil && !c.holds(now) {
			close(c.ended)
			c.ended = nil
		}
	}
}
