package service

import (
	"context"
	"runtime/debug"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/phrases"
)

// maxShared bounds the results that one shared keeps. Beyond it, a caller's result is kept for nobody else.
const maxShared = 64

// shared lets callers share a result while it is being made, and for a while after. It is safe for concurrent use.
type shared[V any] struct {
	keep   time.Duration
	logger hclog.Logger

	mu      sync.Mutex
	results map[string]*result[V]
}

type result[V any] struct {
	done  chan struct{}
	value V
	err   error
}

// get returns the result for a key, which nobody may change. If there is none, compute runs in a goroutine of its own: a caller who gives
// up does not fail the others, and a compute that hangs runs only once.
func (s *shared[V]) get(ctx context.Context, key string, compute func() V) (value V, err error) {
	r, isNew := s.find(key)
	switch {
	case r == nil: // the caller does not leave before the work ends, so the bound on calls bounds this work too
		return s.run(compute)
	case isNew:
		go func() {
			r.value, r.err = s.run(compute)
			time.AfterFunc(s.keep, func() { s.forget(key, r) })
			close(r.done)
		}()
	}
	select {
	case <-r.done:
		return r.value, r.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// run calls compute. As in a call, a bug there does not end the node, and only the log has its details.
func (s *shared[V]) run(compute func() V) (_ V, err error) {
	defer func() {
		if p := recover(); p != nil {
			s.logger.Error("making a report panicked", phrases.OfPanic(s.logger, p, debug.Stack())...)
			err = errBug
		}
	}()
	return compute(), nil
}

// find returns the result for a key, or nil if there is no room for another.
func (s *shared[V]) find(key string) (r *result[V], isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.results[key]; r != nil {
		return r, false
	}
	if len(s.results) >= maxShared {
		return nil, false
	}
	if s.results == nil {
		s.results = map[string]*result[V]{}
	}
	r = &result[V]{done: make(chan struct{})}
	s.results[key] = r
	return r, true
}

func (s *shared[V]) forget(key string, r *result[V]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results[key] == r {
		delete(s.results, key)
	}
}
