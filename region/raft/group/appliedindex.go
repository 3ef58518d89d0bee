package group

import (
	"context"
	"sync"

	"github.com/watershed-db/watershed/internal/clock"
)

// appliedIndex is how far a machine has applied the log. It may be used by any goroutine.
type appliedIndex struct {
	mu struct {
		sync.Mutex
		index uint64
		moved clock.Signal // when index rises
	}
}

func (p *appliedIndex) get() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.index
}

// advance raises the index; a lower index changes nothing.
func (p *appliedIndex) advance(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if index > p.mu.index {
		p.mu.index = index
		p.mu.moved.Send()
	}
}

// wait returns when the machine is at index or above, when ctx is done, or with ErrStopped when stopped is closed.
func (p *appliedIndex) wait(ctx context.Context, index uint64, stopped <-chan struct{}) error {
	for {
		p.mu.Lock()
		if p.mu.index >= index {
			p.mu.Unlock()
			return nil
		}
		moved := p.mu.moved.Next()
		p.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		case <-stopped:
			return ErrStopped
		}
	}
}
