package pulsar

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/internal/clock"
)

// rounds lets callers share a question, so that the load on a broker does not grow with the jobs. Each caller gets the answer to one
// that was asked after it came. One question for each key is under way at a time, and it goes on when its callers give up.
type rounds[K comparable, V any] struct {
	ask func(K) (V, error)

	mu   sync.Mutex
	next map[K]*round[V] // has the keys that are being asked about; nil if nobody waits for another answer
}

// round is a question. Its answer is set when done is closed.
type round[V any] struct {
	done   chan struct{}
	answer V
	err    error
}

// newRounds returns rounds whose questions end with ctx.
func newRounds[K comparable, V any](ctx context.Context, ask func(context.Context, K) (V, error)) *rounds[K, V] {
	return &rounds[K, V]{ask: func(key K) (V, error) { return ask(ctx, key) }, next: map[K]*round[V]{}}
}

func (r *rounds[K, V]) get(ctx context.Context, key K) (answer V, err error) {
	next := r.join(key)
	if err := clock.Await(ctx, next.done); err != nil {
		return answer, fmt.Errorf("the Pulsar admin API has not responded to a request for %v: %w", key, err)
	}
	return next.answer, next.err
}

// join returns the next round about a key.
func (r *rounds[K, V]) join(key K) *round[V] {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, asking := r.next[key]
	if next == nil {
		next = &round[V]{done: make(chan struct{})}
		r.next[key] = next
	}
	if !asking {
		go func() {
			for due := r.take(key); due != nil; due = r.take(key) {
				due.answer, due.err = r.ask(key)
				close(due.done)
			}
		}()
	}
	return next
}

// take returns the round that is due, or nil if the asking ends.
func (r *rounds[K, V]) take(key K) *round[V] {
	r.mu.Lock()
	defer r.mu.Unlock()
	due := r.next[key]
	r.next[key] = nil
	if due == nil {
		delete(r.next, key)
	}
	return due
}
