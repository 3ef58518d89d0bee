package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// usage is what a process took.
type usage struct {
	wall, cpu time.Duration // cpu is user and system time of all its threads
	stdout    []byte
}

// cores returns how many cores were busy on average.
func (u usage) cores() float64 { return float64(u.cpu) / float64(u.wall) }

// measure runs a program to its end. Its standard output goes to a file if discard is set, else it is returned.
func measure(ctx context.Context, discard bool, name string, args ...string) (usage, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	var out, errs bytes.Buffer
	cmd.Stderr = &errs
	if !discard {
		cmd.Stdout = &out // else to the null device, which is what exec does with nil
	}
	start := time.Now()
	if err := cmd.Run(); err != nil {
		return usage{}, fmt.Errorf("%s %v: %w: %s", name, args, err, errs.Bytes())
	}
	u := usage{wall: time.Since(start), stdout: out.Bytes()}
	u.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return u, nil
}

// spread is the least, the middle and the greatest of some numbers.
type spread struct{ min, median, max float64 }

func spreadOf(xs []float64) spread {
	return spread{slices.Min(xs), workload.Quantile(xs, 0.5), slices.Max(xs)}
}

// String implements fmt.Stringer.
func (s spread) String() string { return fmt.Sprintf("%.3g (%.3g-%.3g)", s.median, s.min, s.max) }

// load returns the machine's load average over a minute, as the kernel writes it; "unknown" where it does not.
func load() string {
	b, err := os.ReadFile("/proc/loadavg")
	if one, _, ok := bytes.Cut(b, []byte{' '}); err == nil && ok {
		return string(one)
	}
	return "unknown"
}

// idleTime returns for how long the machine's cores have been idle or waited for a disk, in sum.
func idleTime() (time.Duration, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, waiting int64
	if _, err := fmt.Sscanf(string(text), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting); err != nil {
		return 0, fmt.Errorf("read /proc/stat: %w", err)
	}
	return time.Duration(idle+waiting) * clockTick, nil
}

// profiled runs do, and writes a CPU profile of it to a file unless that is "".
func profiled(file string, do func() error) error {
	if file == "" {
		return do()
	}
	to, err := os.Create(file)
	if err != nil {
		return err
	}
	if err = pprof.StartCPUProfile(to); err == nil {
		err = do()
		pprof.StopCPUProfile()
	}
	return errors.Join(err, to.Close())
}

// readJob returns a job and the text of its file.
func readJob(file string) (*plan.Plan, []byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	j, err := job.LoadJob(file, text)
	return j, text, err
}
