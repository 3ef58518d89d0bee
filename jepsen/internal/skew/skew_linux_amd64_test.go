package skew

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
)

const childEnv = "WATERSHED_SKEW_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) == "" {
		os.Exit(m.Run())
	}
	// The child prints its clocks for each line that it reads. Meanwhile it watches for a monotonic clock that goes back.
	start := time.Now()
	var wentBack atomic.Bool
	go func() {
		for last := time.Duration(0); ; {
			now := time.Since(start)
			wentBack.CompareAndSwap(false, now < last)
			last = now
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(time.Now().UnixNano(), int64(time.Since(start)), wentBack.Load())
	}
}

// reading is what the child's clocks showed at some true time between before and after.
type reading struct {
	before, after, wall time.Time
	monotonic           time.Duration
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startChild(t *testing.T) (*Clock, func() reading) {
	t.Helper()
	if err := Available(); err != nil {
		leftout.Skip(t, "skewed clocks", err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"=1")
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	process, err := child.Start(cmd)
	must(t, err)
	t.Cleanup(process.Kill)
	read := func() reading {
		t.Helper()
		r := reading{before: time.Now()}
		_, err := io.WriteString(in, "\n")
		must(t, err)
		var wall int64
		var wentBack bool
		_, err = fmt.Fscanln(out, &wall, &r.monotonic, &wentBack)
		must(t, err)
		if wentBack {
			t.Fatal("the monotonic clock went back")
		}
		r.wall, r.after = time.Unix(0, wall), time.Now()
		return r
	}
	read()
	clock, err := Open(cmd.Process.Pid)
	must(t, err)
	return clock, read
}

// within asserts that low <= got <= high, and allows for rounding.
func within(t *testing.T, what string, got, low, high time.Duration) {
	t.Helper()
	if got < low-time.Microsecond || got > high+time.Microsecond {
		t.Errorf("%s is %v, not between %v and %v", what, got, low, high)
	}
}

func TestAStepMovesOnlyTheWallClock(t *testing.T) {
	clock, read := startChild(t)
	first := read()
	for _, step := range []time.Duration{time.Hour, -400 * 24 * time.Hour, 0} {
		must(t, clock.Set(step, 0))
		r := read()
		within(t, "the step", step, r.wall.Sub(r.after), r.wall.Sub(r.before))
		within(t, "the time passed", r.monotonic-first.monotonic, r.before.Sub(first.after), r.after.Sub(first.before))
	}
}

func TestDriftChangesTheSpeedOfBothClocks(t *testing.T) {
	clock, read := startChild(t)
	for _, drift := range []float64{0.4, -0.4} {
		scaled := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (1 + drift)) }
		start := time.Now()
		must(t, clock.Set(0, drift))
		a := read()
		within(t, "the wall clock", a.wall.Sub(start), 0, 2*a.after.Sub(start))
		<-time.After(50 * time.Millisecond) // only makes the bounds tight
		b := read()
		low, high := scaled(b.before.Sub(a.after)), scaled(b.after.Sub(a.before))
		within(t, "the wall time passed", b.wall.Sub(a.wall), low, high)
		within(t, "the monotonic time passed", b.monotonic-a.monotonic, low, high)
	}
}

func TestAStoppedChildStaysStoppedAndItsMonotonicClockNeverGoesBack(t *testing.T) {
	clock, read := startChild(t)
	for range 10 {
		must(t, clock.Set(0, 0.4))
		read()
		must(t, syscall.Kill(clock.pid, syscall.SIGSTOP))
		for tick := time.Tick(time.Millisecond); ; <-tick {
			if some, _ := stopped(clock.pid); some {
				break
			}
		}
		must(t, clock.Set(time.Hour, 0))
		must(t, clock.Set(-time.Hour, -0.4))
		if _, all := stopped(clock.pid); !all {
			t.Fatal("the child runs")
		}
		must(t, syscall.Kill(clock.pid, syscall.SIGCONT))
		read()
	}
}

func TestOpenRefusesAProcessThatIsNoChild(t *testing.T) {
	if _, err := Open(os.Getpid()); err == nil {
		t.Error("it opened the clocks of this process")
	}
}

func TestSetRefusesWhatTheCodeCannotCompute(t *testing.T) {
	clock, _ := startChild(t)
	if clock.Set(0, 0.5) == nil || clock.Set(-200*365*24*time.Hour, 0) == nil {
		t.Error("it took a setting that overflows")
	}
}
