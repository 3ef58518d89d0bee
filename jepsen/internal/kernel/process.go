package kernel

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// firstPid lies above every pid of Linux, so no real process is ever meant.
const firstPid = 1 << 23

// Process is the goroutines of one program, and what they have open.
type Process struct {
	Host string

	index     int // the scheduler's number of it
	parent    *Process
	env       map[string]string
	terminate func()
	onExit    []func()
	ended     bool
	status    syscall.WaitStatus
	done      chan struct{}
}

var (
	processes = []*Process{nil} // by index
	hosts     = map[*exec.Cmd]string{}
)

func newProcess(host string) *Process {
	p := &Process{Host: host, index: len(processes), env: map[string]string{}, done: make(chan struct{})}
	processes = append(processes, p)
	return p
}

// Self returns the caller's process.
func Self() *Process { return processes[scheduler.Pid()] }

// find returns a process that has not ended, or nil. A negative pid names a process group, which has one member here.
func find(pid int) *Process {
	index := max(pid, -pid) - firstPid
	if index < 1 || index >= len(processes) || processes[index].ended {
		return nil
	}
	return processes[index]
}

// OnExit has the kernel call f when the process ends.
func (p *Process) OnExit(f func()) { p.onExit = append(p.onExit, f) }

// Place has a command start on a host. Other commands start on the host of their parent.
func Place(cmd *exec.Cmd, host string) { hosts[cmd] = host }

// StepClock puts the wall clock of a process ahead of the true time.
func StepClock(pid int, by time.Duration) error {
	p := find(pid)
	if p == nil {
		return syscall.ESRCH
	}
	scheduler.StepClock(p.index, by)
	return nil
}

// Start starts a command. ctx may be nil.
func (Calls) Start(ctx context.Context, cmd *exec.Cmd) (pid int, err error) {
	if cmd.Path != Executable || len(cmd.Args) < 2 {
		return 0, fmt.Errorf("the program %s is not simulated", cmd.Args[0])
	}
	parent := Self()
	p := newProcess(cmp.Or(hosts[cmd], parent.Host))
	delete(hosts, cmd)
	p.parent = parent
	maps.Copy(p.env, parent.env)
	for _, variable := range cmd.Env {
		name, value, _ := strings.Cut(variable, "=")
		p.env[name] = value
	}
	if ctx != nil {
		stop := context.AfterFunc(ctx, p.kill)
		p.OnExit(func() { stop() })
	}
	running, terminate := context.WithCancel(context.Background())
	p.terminate = terminate

	defer Leave(scheduler.SetPid(p.index))
	stdin, stdout, stderr := cmp.Or[io.Reader](cmd.Stdin, strings.NewReader("")), inherit(cmd.Stdout), inherit(cmd.Stderr)
	go func() {
		time.Sleep(10*time.Millisecond + rand.N(20*time.Millisecond)) // as long as a real start
		os.Exit(program(running, cmd.Args[1:], stdin, stdout, stderr))
	}()
	return firstPid + p.index, nil
}

// inherit gives a new process a descriptor of its own for a file, since the parent closes its one.
func inherit(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok {
		if own, err := os.OpenFile(f.Name(), os.O_WRONLY|os.O_APPEND, 0); err == nil {
			return own
		}
	}
	return cmp.Or(w, io.Discard)
}

// Wait waits until a process has ended.
func (Calls) Wait(pid int) syscall.WaitStatus {
	p := processes[pid-firstPid]
	<-p.done
	return p.status
}

// Exit ends the caller's process.
func (Calls) Exit(code int) {
	Self().end(syscall.WaitStatus(code << 8))
	select {}
}

// Getpid returns the caller's pid.
func (Calls) Getpid() int { return firstPid + Self().index }

// Getenv returns a variable that the caller's process was started with.
func (Calls) Getenv(key string) (value string, found bool) {
	value, found = Self().env[key]
	return value, found
}

// Kill sends a signal.
func (Calls) Kill(pid int, signal syscall.Signal) error {
	p := find(pid)
	if p == nil {
		return syscall.ESRCH
	}
	switch signal {
	case syscall.SIGKILL:
		p.kill()
	case syscall.SIGSTOP, syscall.SIGCONT:
		scheduler.Hold(p.index, signal == syscall.SIGSTOP)
	case syscall.SIGTERM, syscall.SIGINT:
		defer Leave(scheduler.SetPid(p.index))
		go p.terminate()
	}
	return nil
}

func (p *Process) kill() { p.end(syscall.WaitStatus(syscall.SIGKILL)) }

// end keeps a process's goroutines from ever running again. So no deferred call runs, as after kill -9.
func (p *Process) end(status syscall.WaitStatus) {
	if p.ended {
		return
	}
	p.ended, p.status = true, status
	scheduler.Hold(p.index, true)
	for _, child := range processes[p.index:] {
		if child.parent == p {
			child.kill()
		}
	}
	defer Leave(Enter())
	closeFiles(p)
	for _, f := range p.onExit {
		f()
	}
	close(p.done)
}
