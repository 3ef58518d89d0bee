package store

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
)

// ErrStalled says that a call of the node's stores has passed a deadline of its watchdog.
var ErrStalled = errors.New("disk stalled")

// Watchdog sits between Raft and the disk. It never repeats a write that failed, since the pages that the write was to make
// durable may be gone from the cache. And it does not let a leader whose disk hangs keep leading. A call of the node's
// stores that has not returned after soft counts as stalled: until it returns, the node's groups lead nothing. A call that
// has not returned after hard, or a write that fails, ends the process through fatal. Meanwhile every call waits, because
// Raft panics on an error from its stores and would end the process before it has said why. If fatal returns, every call
// fails with the first error, so that nothing is acknowledged on top of it.
type Watchdog struct {
	soft, hard time.Duration
	fatal      func(error)
	late       atomic.Int64  // calls past soft that have not returned
	stalls     atomic.Uint64 // calls that ever exceeded it
	progress   atomic.Uint64 // see progressed
	broken     chan struct{} // closed when failed is set and fatal has returned

	mu struct {
		sync.Mutex
		failed  error        // the first failure; never cleared
		changed clock.Signal // when late leaves 0 or comes back to it
	}
}

// NewWatchdog returns a watchdog with these deadlines. fatal must end the process.
func NewWatchdog(soft, hard time.Duration, fatal func(error)) *Watchdog {
	return &Watchdog{soft: soft, hard: hard, fatal: fatal, broken: make(chan struct{})}
}

// err returns the failure that has poisoned the stores, or nil.
func (d *Watchdog) err() error {
	d.mu.Lock()
	failed := d.mu.failed
	d.mu.Unlock()
	if failed != nil {
		<-d.broken
	}
	return failed
}

// fail poisons the stores and calls fatal, once. It returns the first failure.
func (d *Watchdog) fail(err error) error {
	d.mu.Lock()
	if d.mu.failed != nil {
		d.mu.Unlock()
		return d.err()
	}
	d.mu.failed = err
	d.mu.Unlock()
	d.fatal(err)
	close(d.broken)
	return err
}

// Stalled reports whether a call is past its soft deadline now.
func (d *Watchdog) Stalled() bool { return d.late.Load() > 0 }

// Stalls returns how many calls have passed the soft deadline so far.
func (d *Watchdog) Stalls() uint64 { return d.stalls.Load() }

// Stall returns the result of Stalled, and a channel that is closed when it changes.
func (d *Watchdog) Stall() (stalled bool, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.Stalled(), d.mu.changed.Next()
}

// progressed says that the disk has done a part of the work that calls are waiting for. Their soft deadlines begin anew: another
// leader would have the same load, and an election adds to it. The hard deadlines stay.
func (d *Watchdog) progressed() { d.progress.Add(1) }

// count adds to the calls that are late.
func (d *Watchdog) count(by int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.late.Add(by)
	if (now == 0) != (now-by == 0) {
		d.mu.changed.Send()
	}
}

// begin puts the call that the caller is about to make under both deadlines, until the caller calls the returned function.
func (d *Watchdog) begin(what string) (end func()) {
	w := &watchedCall{watchdog: d, what: what, stalls: true, progress: d.progress.Load()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watchLocked()
	return w.end
}

// watchedCall is one call in progress.
type watchedCall struct {
	watchdog *Watchdog
	what     string
	file     string // the file concerned, if any
	stalls   bool   // the soft deadline applies too

	mu       sync.Mutex // a leaf's only parent: held while the watchdog counts
	timer    *time.Timer
	waited   time.Duration // see countedOf
	excused  time.Duration // the part of it before the disk's last progress
	progress uint64        // the watchdog's, at the last step
	ended    bool
	counted  bool
}

// stepsToDeadline is the number of steps in which a call's time is counted up to its first deadline.
const stepsToDeadline = 4

// watchLocked begins the next step.
func (w *watchedCall) watchLocked() {
	step := min(w.watchdog.soft/stepsToDeadline, w.watchdog.hard-w.waited)
	began := time.Now()
	w.timer = time.AfterFunc(step, func() {
		runtime.Gosched() // a timer passes the goroutines that wait for a core, and the watched call does not
		if w.advance(countedOf(step, time.Since(began))) {
			what := strings.TrimSpace(w.what + " " + w.file)
			w.watchdog.fail(fmt.Errorf("%s: %w: the operation did not complete within %v, so the node exits. Check the disk, and replace it if this recurs", what, ErrStalled, w.watchdog.hard))
		}
	})
}

// countedOf returns how much of a step counts against the disk. A step that ends very late shows that the process lacked
// CPU, or was frozen. It still counts a little, so a dead disk is found on a busy machine too.
func countedOf(step, took time.Duration) time.Duration {
	if took > 2*step {
		return (step + 1) / 2
	}
	return took
}

// advance counts a step, and reports whether the call has passed the hard deadline.
func (w *watchedCall) advance(by time.Duration) (hung bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return false
	}
	w.waited += by
	if now := w.watchdog.progress.Load(); now != w.progress {
		w.progress = now
		w.excused = w.waited
	}
	if w.stalls && !w.counted && w.waited-w.excused >= w.watchdog.soft {
		w.counted = true
		w.watchdog.stalls.Add(1)
		w.watchdog.count(1)
	}
	if w.waited >= w.watchdog.hard {
		return true
	}
	w.watchLocked()
	return false
}

func (w *watchedCall) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	w.timer.Stop()
	if w.counted {
		w.watchdog.count(-1)
	}
}

// do runs write and waits for it, no longer than the hard deadline. After that write still runs, so it must own everything that it
// touches.
func (d *Watchdog) do(what string, write func() error) error {
	if err := d.err(); err != nil {
		return err
	}
	done := make(chan error, 1)
	end := d.begin(what)
	go func() {
		stack.Grow()
		err := fmt.Errorf("%s: the storage engine aborted the write with a fatal error; see the node's log", what) // pebble's Fatalf ends the goroutine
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
			return d.fail(fmt.Errorf("%s: %w", what, err))
		}
	case <-d.broken:
	}
	return d.err()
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
func (d *Watchdog) read(what string, read func() error) error {
	if err := d.err(); err != nil {
		return err
	}
	defer d.begin(what)()
	return read()
}
