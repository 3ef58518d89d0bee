// Package skew steps the clocks of a child process and makes them drift. The child needs no change and no library.
//
// Go reads clocks through clock_gettime in the vDSO, a page of code that the kernel maps into each process. This package
// points the child's private copy of that function at a few instructions that ask the kernel and adjust the answer. No other
// process is affected, and the clocks are right again when the child is started anew. It needs Linux on amd64.
//
// The kernel still measures the child's sleeps, so with a fast clock its timers fire late by that clock. A clock that the
// child reads by a system call stays true. A node counts its leases by such a clock, so it sees a step or drift as a wall clock
// that departs from it.
package skew

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

// Clock is the wall clock and the monotonic clock of a child process.
type Clock struct {
	pid int
}

// Available returns why clocks can't be changed here, or nil.
func Available() error {
	if err := probe(); err != nil {
		return fmt.Errorf("clocks can't be changed: %w", err)
	}
	return nil
}

// Open returns the clocks of a child of this process. It changes nothing, and a Clock needs no closing.
func Open(pid int) (*Clock, error) {
	if kernel.Running() {
		return &Clock{pid}, nil
	}
	if err := checkChild(pid); err != nil {
		return nil, fmt.Errorf("open the clocks of process %d: %w", pid, err)
	}
	return &Clock{pid}, nil
}

// Set puts the wall clock step away from the true time, and from then on both clocks run 1+drift times as fast as true ones.
// The monotonic clock does not jump. Set(0, 0) puts the wall clock right.
//
// Set stops the child for a moment, and leaves it stopped if it was. Nothing else may stop or continue it meanwhile.
func (c *Clock) Set(step time.Duration, drift float64) error {
	if !(math.Abs(drift) < 0.5) {
		return fmt.Errorf("a drift of %v is not between -0.5 and 0.5", drift)
	}
	if time.Now().Add(step).Unix() < 0 {
		return fmt.Errorf("a step of %v leads to before 1970", step)
	}
	if kernel.Running() { // which has no drift
		return kernel.StepClock(c.pid, step)
	}
	if err := set(c.pid, step, drift); err != nil {
		return fmt.Errorf("set the clocks of process %d: %w", c.pid, err)
	}
	return nil
}

// setting turns a true time t, in nanoseconds, into t + t*Rate/2^64 + the clock's offset. The child reads it in this layout.
type setting struct {
	Version   int64 // counts the settings; 0 before the first
	Rate      int64
	Wall      int64
	Monotonic int64
}

// next returns the setting that follows s when the true clocks show wall and monotonic.
func (s setting) next(wall, monotonic int64, step time.Duration, drift float64) setting {
	n := setting{Version: s.Version + 1, Rate: int64(math.Ldexp(drift, 64))}
	n.Wall = int64(step) - n.gain(wall)
	n.Monotonic = s.Monotonic + s.gain(monotonic) - n.gain(monotonic)
	return n
}

// gain returns t*Rate/2^64 for a t that is not negative.
func (s setting) gain(t int64) int64 {
	high, _ := bits.Mul64(uint64(t), uint64(s.Rate))
	if s.Rate < 0 {
		return int64(high) - t
	}
	return int64(high)
}
