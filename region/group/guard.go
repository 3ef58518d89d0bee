package group

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
)

// ErrStalled says that a call of the node's stores has passed a deadline of its guard.
var ErrStalled = errors.New("disk stalled")

// guard sits between Raft and the disk. It never repeats a write that failed, since the pages that the write was to make
// durable may be gone from the cache. And it does not let a leader whose disk hangs keep leading. A call of the node's
// stores that has not returned after soft counts as stalled: until it returns, the node's groups lead nothing. A call that
// has not returned after hard, or a write that fails, ends the process through fatal. Meanwhile every call waits, because
// Raft panics on an error from its stores and would end the process before it has said why. If fatal returns, every call
// fails with the first error, so that nothing is acknowledged on top of it.
type guard struct {
	soft, hard time.Duration
	fatal      func(error)
	late       atomic.Int64  // calls past soft that have not returned
	stalls     atomic.Uint64 // calls that ever exceeded it
	broken     chan struct{} // closed when failed is set and fatal has returned

	mu struct {
		sync.Mutex
		failed  error        // the first failure; never cleared
		changed clock.Signal // when late leaves 0 or comes back to it
	}
}

// newGuard returns a guard with these deadlines. fatal must end the process.
func newGuard(soft, hard time.Duration, fatal func(error)) *guard {
	return &guard{soft: soft, hard: hard, fatal: fatal, broken: make(chan struct{})}
}

// err returns the failure that has poisoned the stores, or nil.
func (g *guard) err() error {
	g.mu.Lock()
	failed := g.mu.failed
	g.mu.Unlock()
	if failed != nil {
		<-g.broken
	}
	return failed
}

// fail poisons the stores and calls fatal, once. It returns the first failure.
func (g *guard) fail(err error) error {
	g.mu.Lock()
	if g.mu.failed != nil {
		g.mu.Unlock()
		return g.err()
	}
	g.mu.failed = err
	g.mu.Unlock()
	g.fatal(err)
	close(g.broken)
	return err
}

// stalled reports whether a call is past its soft deadline now.
func (g *guard) stalled() bool { return g.late.Load() > 0 }

// stallCount returns how many calls have passed the soft deadline so far.
func (g *guard) stallCount() uint64 { return g.stalls.Load() }

// stall returns the result of stalled, and a channel that is closed when it changes.
func (g *guard) stall() (stalled bool, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stalled(), g.mu.changed.Next()
}

// count adds to the calls that are late.
func (g *guard) count(by int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.late.Add(by)
	if (now == 0) != (now-by == 0) {
		g.mu.changed.Send()
	}
}

// begin puts the call that the caller is about to make under both deadlines, until the caller calls the returned function.
func (g *guard) begin(what string) (end func()) {
	w := &watched{guard: g, what: what}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(g.soft, w.late)
	return w.end
}

// watched is one call in progress.
type watched struct {
	guard *guard
	what  string
	file  string // the file concerned, if any

	mu      sync.Mutex // a leaf's only parent: held while the guard counts
	timer   *time.Timer
	ended   bool
	counted bool
}

func (w *watched) late() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	w.counted = true
	w.guard.stalls.Add(1)
	w.guard.count(1)
	w.timer = time.AfterFunc(w.guard.hard-w.guard.soft, w.hung)
}

func (w *watched) hung() {
	w.mu.Lock()
	ended := w.ended
	w.mu.Unlock()
	what := w.what
	if w.file != "" {
		what += " " + w.file
	}
	if !ended {
		w.guard.fail(fmt.Errorf("%s: %w: no answer for %v", what, ErrStalled, w.guard.hard))
	}
}

func (w *watched) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	w.timer.Stop()
	if w.counted {
		w.guard.count(-1)
	}
}

// do runs write and waits for it, no longer than the hard deadline. After that write still runs, so it must own everything that it
// touches.
func (g *guard) do(what string, write func() error) error {
	if err := g.err(); err != nil {
		return err
	}
	done := make(chan error, 1)
	end := g.begin(what)
	go func() {
		stack.Grow()
		err := fmt.Errorf("%s: ended without a result", what) // pebble's Fatalf ends the goroutine
		defer func() {
			end()
			done <- err
		}()
		defer func() {
			if failed := failureOf(recover()); failed != nil {
				err = failed
			}
		}()
		err = write()
	}()
	select {
	case err := <-done:
		if err != nil {
			return g.fail(fmt.Errorf("%s: %w", what, err))
		}
	case <-g.broken:
	}
	return g.err()
}

// failureOf returns the error of a log database that panics because an earlier write has failed, and nil if it did not panic. The
// database stays locked, and the process must end. Any other panic continues.
func failureOf(panicked any) error {
	failed, ok := panicked.(error)
	if panicked != nil && (!ok || errors.As(failed, new(runtime.Error))) {
		panic(panicked)
	}
	return failed
}

// read is do for a call that changes nothing; the caller decides what a failure means. It runs on the caller's goroutine, so a call
// that hangs holds that up until the process has ended.
func (g *guard) read(what string, read func() error) error {
	if err := g.err(); err != nil {
		return err
	}
	defer g.begin(what)()
	return read()
}
