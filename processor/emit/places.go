package emit

import (
	"context"
	"fmt"
	"time"
)

// askAgain is how long a waiting outlet waits before it asks for another's place again.
const askAgain = time.Second

// Places bounds how many outlets are open at once. A further one waits until an outlet that is idle, or has just sent
// something, is closed to make room. It is safe for concurrent use.
type Places struct {
	taken  chan struct{} // holds one for each outlet
	wanted chan struct{} // unbuffered: whoever takes one is to close its outlet
}

// NewPlaces returns n free places.
func NewPlaces(n int) *Places {
	return &Places{taken: make(chan struct{}, n), wanted: make(chan struct{})}
}

// Take waits for a place.
func (p *Places) Take(ctx context.Context) error {
	select {
	case p.taken <- struct{}{}:
		return nil
	default:
	}
	wanted := p.wanted
	for {
		select {
		case p.taken <- struct{}{}:
			return nil
		case wanted <- struct{}{}:
			wanted = nil
		case <-time.After(askAgain):
			wanted = p.wanted
		case <-ctx.Done():
			return fmt.Errorf("wait for one of %d outlets: %w", cap(p.taken), ctx.Err())
		}
	}
}

// Free returns a place that was taken.
func (p *Places) Free() { <-p.taken }

// Wanted implements Yielder for the outlets that hold the places.
func (p *Places) Wanted() <-chan struct{} { return p.wanted }
