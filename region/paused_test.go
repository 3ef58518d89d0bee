package region

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// away is how long a paused process stands still: longer than any lease.
const away = time.Minute

// pausedClock is the clock of a region whose process can be stopped at any of its readings, and stays away then: whoever looks at the
// clock waits, and what continues without looking at it decides nothing about ownership.
type pausedClock struct {
	mu     sync.Mutex
	leapt  time.Duration
	in     string // the function, by a part of its name, whose readings are counted; "" for none
	left   int    // readings of it that it does not stop at
	thaw   chan struct{}
	frozen chan struct{} // closed when the process stands still
}

var start = time.Now()

// Now implements owner.Clock.
func (c *pausedClock) Now() time.Duration {
	c.wait()
	c.mu.Lock()
	now := time.Since(start) + c.leapt
	if c.in != "" && called(c.in) {
		c.left--
		if c.left < 0 {
			c.in, c.thaw = "", make(chan struct{})
			close(c.frozen)
		}
	}
	c.mu.Unlock()
	c.wait() // it may stand still, and then the time is an old one
	return now
}

// Trusted implements owner.Clock.
func (c *pausedClock) Trusted() bool { return true }

// wait returns when the process does not stand still.
func (c *pausedClock) wait() {
	c.mu.Lock()
	thaw := c.thaw
	c.mu.Unlock()
	if thaw != nil {
		<-thaw
	}
}

// called reports whether a function is among the callers.
func called(function string) bool {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for {
		f, more := frames.Next()
		if strings.Contains(f.Function, function) {
			return true
		}
		if !more {
			return false
		}
	}
}

// stopAt has the process stand still behind a reading of the clock, from 0, by a function. It returns what is closed then.
func (c *pausedClock) stopAt(in string, reading int) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in, c.left, c.frozen = in, reading, make(chan struct{})
	return c.frozen
}

// stopped reports whether the process stands still.
func (c *pausedClock) stopped() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.thaw != nil
}

// wake lets the process continue, if it stands still, and stops it no more.
func (c *pausedClock) wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in = ""
	if c.thaw != nil {
		close(c.thaw)
		c.thaw = nil
	}
}

func (c *pausedClock) leap() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leapt += away
}

// pausing is three regions, of which a is paused while it owns the only shard.
type pausing struct {
	t       *testing.T
	regions []*cluster
	clocks  []*pausedClock
}

// through makes a call of a, has its process stand still at a reading of its clock by a function, has another region take the shard
// over and act, and wakes a. It returns false if the call came to its end before.
func (w *pausing) through(in string, reading int, call, meanwhile func(at *cluster)) (stopped bool) {
	w.t.Helper()
	a := w.regions[0]
	until(w.t, "a to own the shard", func(ctx context.Context) error {
		if w.owner() == a {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		// The flip is refused if a is the owner already, and only waits for its lease.
		_, err := watershedv1.NewClusterServiceClient(a.conn(0)).Flip(ctx, &watershedv1.FlipRequest{To: "a"})
		return errors.Join(errors.New("it does not"), err)
	})
	frozen, done := w.clocks[0].stopAt(in, reading), make(chan struct{})
	go func() { defer close(done); call(a) }()
	select {
	case <-done:
		w.clocks[0].wake()
		return false
	case <-frozen:
	}
	for _, c := range w.clocks {
		c.leap()
	}
	until(w.t, "a takeover", func(context.Context) error {
		if w.owner() == nil {
			return errors.New("nobody serves")
		}
		return nil
	})
	meanwhile(w.owner())
	w.clocks[0].wake()
	<-done
	return true
}

// owner returns the region that serves the shard, nil for none. One that stands still is not asked.
func (w *pausing) owner() *cluster {
	for i, c := range w.regions {
		if !w.clocks[i].stopped() && c.nodes[0].node.owners.Shard(0).View().Serves {
			return c
		}
	}
	return nil
}

// read reads a key that another region writes while a stands still. byItself says that a told what it held.
func (w *pausing) read(table string, reading int) (stopped, byItself bool) {
	w.t.Helper()
	here := scribe{w.regions[0], table}
	here.write(0, here.prepare(0, "k", put("old")))
	stopped = w.through("service.(*Server).readOwnedHere", reading, func(a *cluster) {
		out, err := watershedv1.NewStateServiceClient(a.conn(0)).GetValue(w.t.Context(), &watershedv1.GetValueRequest{Table: table, Key: textOf("k")})
		byItself = err == nil && showValue(out.GetValue()) != "new"
	}, func(b *cluster) {
		there := scribe{b, table}
		there.write(0, there.prepare(0, "k", put("new")))
	})
	return stopped, byItself
}

// write has a, and no other region, take a write. byItself says that it told so though the write is nowhere.
func (w *pausing) write(table string, reading int) (stopped, byItself bool) {
	w.t.Helper()
	here, key := scribe{w.regions[0], table}, fmt.Sprint("write-", reading)
	in := here.prepare(0, key, put("taken"))
	in.Refuse = true
	stopped = w.through("owner.(*leading).propose", reading, func(a *cluster) {
		_, err := watershedv1.NewStateServiceClient(a.conn(0)).Write(w.t.Context(), in)
		byItself = err == nil
	}, func(*cluster) {})
	return stopped, byItself && here.get(0, key) != "taken"
}

// The process of a region that owns a shard is paused past its lease between any two steps of a read or a write,
// and another region takes the shard over. When it goes on it answers by what it held only if it had found its lease good when it had
// read the value, or had the write logged: then the answer was right at a moment of the call, and is only late.
func TestAnOwnerPausedAtAnyStepAnswersOnlyWhatItsLeaseCovered(t *testing.T) {
	t.Parallel()
	w := &pausing{t: t}
	clocks := map[string]*pausedClock{}
	for _, name := range []string{"a", "b", "c"} {
		clocks[name] = &pausedClock{}
		w.clocks = append(w.clocks, clocks[name])
	}
	w.regions = newClustersWith(t, 1, 1, func(o *Options) { o.Clock = clocks[o.Config.Region] }, "a", "b", "c")
	t.Cleanup(clocks["a"].wake) // else it could not stop
	for _, table := range []string{"quorum", "region"} {
		w.regions[0].table(0, "name: "+table+"\ntype: owned\ndurability: "+table+"\n")
		for _, call := range []struct {
			name string
			try  func(table string, reading int) (stopped, byItself bool)
		}{{"read", w.read}, {"write", w.write}} {
			var answered []bool // by itself, behind each reading of the clock
			for stopped := true; stopped; {
				var byItself bool
				if stopped, byItself = call.try(table, len(answered)); stopped {
					answered = append(answered, byItself)
				}
			}
			if n := len(answered); n < 2 || slices.Contains(answered[:n-1], true) {
				t.Errorf("a %s of a table of %s durability was answered after a pause behind these readings of the clock: %v", call.name, table, answered)
			}
		}
	}
}
