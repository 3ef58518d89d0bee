package clock

import (
	"context"
	"sync"
	"time"
)

// burstWithin is the longest that the first goroutine of a Burst is kept waiting for the others.
const burstWithin = time.Millisecond

// Burst counts goroutines that are about to reach a step which they can share, such as a write or an fsync. Each queues its
// part and arrives, and the step is taken when the last one has. A wrong count costs a millisecond or a second step, and nothing
// else. The zero Burst and a nil one expect nobody.
type Burst struct {
	// Urgent says that its steps should not wait for other bursts. Set it before the first use.
	Urgent bool

	mu    sync.Mutex
	left  int
	steps []func()
	late  *time.Timer // runs while there are steps
}

// NewBurst returns a Burst of n goroutines.
func NewBurst(n int) *Burst { return &Burst{left: n} }

// Expect counts one more goroutine.
func (b *Burst) Expect() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left++
}

// Arrive has step called when all have arrived, or a millisecond after the first step was given. It does not wait. The step
// may run on another goroutine, and must not block. It is nil for a goroutine that has nothing to share.
func (b *Burst) Arrive(step func()) {
	if b == nil {
		if step != nil {
			step()
		}
		return
	}
	b.mu.Lock()
	if step != nil {
		b.steps = append(b.steps, step)
	}
	b.left--
	if b.left <= 0 {
		b.endLocked()
		return
	}
	if step != nil && b.late == nil {
		b.late = time.AfterFunc(burstWithin, func() {
			b.mu.Lock()
			b.endLocked()
		})
	}
	b.mu.Unlock()
}

// endLocked releases the lock and takes the steps.
func (b *Burst) endLocked() {
	if b.late != nil {
		b.late.Stop()
	}
	steps := b.steps
	b.left, b.steps, b.late = 0, nil, nil
	b.mu.Unlock()
	for _, step := range steps {
		step()
	}
}

type burstKey struct{}

// WithBurst returns the context of calls that are made together.
func WithBurst(ctx context.Context, b *Burst) context.Context {
	return context.WithValue(ctx, burstKey{}, b)
}

// BurstOf returns the Burst that a call is part of, or nil.
func BurstOf(ctx context.Context) *Burst {
	b, _ := ctx.Value(burstKey{}).(*Burst)
	return b
}
