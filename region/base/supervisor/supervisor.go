// Package supervisor keeps the runners of a shard's leader in step with the shard's state. Emission, folding and feeding each have one.
package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// Config describes a Supervisor of runners of type R, each of which has a key of type K.
type Config[K comparable, R any] struct {
	// Changed returns a channel that is closed when the state next changes.
	Changed func() <-chan struct{}
	// Rest is the least time between two looks at the state.
	Rest time.Duration
	// Wanted lists the keys that need a runner now.
	Wanted func() []K
	// Start makes a key's runner, which is to work until ctx ends. The runner has ended when run has returned.
	// Start returns no run if the key is not wanted any more.
	Start func(ctx context.Context, key K) (runner R, run func())
	// Outdated, if set, reports whether a runner has to make way for a new one.
	Outdated func(R) bool

	// Quiesce brings a runner to rest for a Hold. It may call stop, which ends the runner and waits for that.
	Quiesce func(ctx context.Context, runner R, stop func()) error
	// Exempt, if set, reports whether a runner works on during a Hold.
	Exempt func(R) bool
}

// Supervisor starts and stops runners. A key never has two at once, and a runner that is slow to end delays no other key.
type Supervisor[K comparable, R any] struct {
	c       Config[K, R]
	running atomic.Bool
	holds   chan *hold
	ended   chan struct{} // signalled when a runner has ended

	mu    sync.Mutex
	tasks map[K]*task[R] // those that have not ended
}

// task is a runner with its goroutine.
type task[R any] struct {
	runner R
	cancel context.CancelFunc
	done   chan struct{}
}

func (t *task[R]) stop() {
	t.cancel()
	<-t.done
}

// hold is a call of Hold.
type hold struct {
	ctx      context.Context
	stopped  chan error // buffered
	released chan struct{}
}

// New returns a Supervisor that is not running.
func New[K comparable, R any](c Config[K, R]) *Supervisor[K, R] {
	return &Supervisor[K, R]{c: c, holds: make(chan *hold), ended: make(chan struct{}, 1), tasks: map[K]*task[R]{}}
}

// Run supervises until ctx ends, and returns when all runners have ended. It may then be called again.
func (s *Supervisor[K, R]) Run(ctx context.Context) {
	s.running.Store(true)
	defer s.running.Store(false)
	for ctx.Err() == nil {
		changed := s.c.Changed()
		s.follow(ctx)
		if h := s.await(ctx, changed); h != nil {
			s.serve(ctx, h)
		}
	}
	for _, t := range s.list(func(K, R) bool { return true }) {
		t.stop()
	}
}

// await returns a hold, or nil when it is time to look at the state again.
func (s *Supervisor[K, R]) await(ctx context.Context, changed <-chan struct{}) *hold {
	var rested <-chan time.Time
	for {
		select {
		case h := <-s.holds:
			return h
		case <-changed:
			changed = nil
			rested = time.After(s.c.Rest)
		case <-s.ended:
			return nil
		case <-rested:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// follow starts the runners that are missing. It returns those that it has told to end.
func (s *Supervisor[K, R]) follow(ctx context.Context) (ending []*task[R]) {
	wanted := s.c.Wanted()
	ending = s.list(func(key K, r R) bool {
		return !slices.Contains(wanted, key) || (s.c.Outdated != nil && s.c.Outdated(r))
	})
	for _, t := range ending {
		t.cancel()
	}
	for _, key := range wanted {
		if _, runs := s.Runner(key); !runs {
			s.start(ctx, key)
		}
	}
	return ending
}

func (s *Supervisor[K, R]) start(ctx context.Context, key K) {
	ctx, cancel := context.WithCancel(ctx)
	runner, run := s.c.Start(ctx, key)
	if run == nil {
		cancel()
		return
	}
	t := &task[R]{runner, cancel, make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks[key] = t
	go func() {
		run()
		cancel()
		s.mu.Lock()
		delete(s.tasks, key)
		s.mu.Unlock()
		close(t.done)
		clock.Wake(s.ended)
	}()
}

func (s *Supervisor[K, R]) list(match func(K, R) bool) (list []*task[R]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, t := range s.tasks {
		if match(key, t.runner) {
			list = append(list, t)
		}
	}
	return list
}

// Runner returns the runner of a key, if it has one. It is safe for concurrent use.
func (s *Supervisor[K, R]) Runner(key K) (runner R, runs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.tasks[key]; t != nil {
		return t.runner, true
	}
	return runner, false
}

// Adopt makes Runner return one that its caller steps, as a simulation does. Run must not be called then.
func (s *Supervisor[K, R]) Adopt(key K, runner R) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks[key] = &task[R]{runner: runner}
}

// Hold quiesces and stops the runners, and starts none until release is called. Call release after an error too. If Run is not
// running, Hold does not wait.
func (s *Supervisor[K, R]) Hold(ctx context.Context) (release func(), err error) {
	if !s.running.Load() {
		return func() {}, nil
	}
	h := &hold{ctx: ctx, stopped: make(chan error, 1), released: make(chan struct{})}
	release = sync.OnceFunc(func() { close(h.released) })
	for holds := s.holds; ; {
		select {
		case holds <- h:
			holds = nil
		case err := <-h.stopped:
			return release, err
		case <-ctx.Done():
			return release, fmt.Errorf("stop sending: %w", ctx.Err())
		}
	}
}

// serve carries out a hold until it is released. The region may have become the owner just now, so it first starts what is missing.
func (s *Supervisor[K, R]) serve(ctx context.Context, h *hold) {
	for _, t := range s.follow(ctx) {
		t.stop()
	}
	s.follow(ctx)
	held := s.list(func(_ K, r R) bool { return s.c.Exempt == nil || !s.c.Exempt(r) })
	h.stopped <- errors.Join(lists.Concurrently(held, func(t *task[R]) error { return s.c.Quiesce(h.ctx, t.runner, t.stop) })...)
	for _, t := range held {
		t.stop()
	}
	clock.Await(ctx, h.released)
}
