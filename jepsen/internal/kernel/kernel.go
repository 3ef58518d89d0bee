// Package kernel gives the programs of a simulation their processes and files. One goroutine runs at a time, until it waits, so nothing
// here locks. jepsen/internal/simulator/DESIGN.md describes the whole.
package kernel

import (
	"context"
	"io"
	"time"
)

// Scheduler is what the simulator's runtime offers. It numbers processes from 1, and the kernel is 0.
type Scheduler interface {
	// Pid returns the caller's process.
	Pid() int
	// SetPid moves the caller to a process, and returns its previous one.
	SetPid(pid int) (previous int)
	// Hold keeps the goroutines of a process from running, or lets them run again.
	Hold(pid int, held bool)
	// StepClock puts the wall clock of a process ahead.
	StepClock(pid int, by time.Duration)
}

// Program is the main function of every process. SIGTERM ends its context.
type Program func(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) (status int)

// Paths that are the same in every run, so that a seed's history does not depend on where it is played.
const (
	Executable = "/proc/self/exe" // the only program that can be started
	WorkingDir = "/proc/self/cwd"
)

var (
	scheduler Scheduler
	program   Program
)

// Calls answers the system calls that the overlay takes from Go's library.
type Calls struct{}

// Boot makes the caller the first process, on a host.
func Boot(s Scheduler, host string, main Program) {
	scheduler, program = s, main
	s.SetPid(newProcess(host).index)
}

// Running reports whether this program runs in a simulation.
func Running() bool { return scheduler != nil }

// Enter lets the caller's calls reach the real system, until Leave. The caller must not wait meanwhile.
func Enter() (previous int) { return scheduler.SetPid(0) }

// Leave ends Enter.
func Leave(previous int) { scheduler.SetPid(previous) }
