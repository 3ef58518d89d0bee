// Package child runs the processes of tests. They end when the test that started them is killed.
package child

import (
	"bytes"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// Process is a program that a test has started.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error
}

// Start starts cmd. One thread starts it and waits for it and does nothing else: a process that dies with its parent dies
// with the thread that started it.
func Start(cmd *exec.Cmd) (*Process, error) { return StartWith(cmd, cmd.Start) }

// StartWith is Start for a process that inherits something from its thread, such as a namespace. It calls start on that thread,
// which must call cmd.Start and leave the thread as it was.
func StartWith(cmd *exec.Cmd, start func() error) (*Process, error) {
	dieWithParent(cmd)
	p := &Process{cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
		}
		close(p.done)
	}()
	return p, <-started
}

// Pid returns the process's id.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Done returns a channel that is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool { return clock.Closed(p.done) }

// Err waits for the process and returns how it ended, as exec.Cmd.Wait does.
func (p *Process) Err() error {
	<-p.done
	return p.err
}

// Signal sends a signal. It does nothing if the process has ended.
func (p *Process) Signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// Stop asks the process to end, and kills it after within. It can be called twice.
func (p *Process) Stop(within time.Duration) (inTime bool) {
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
		return true
	case <-time.After(within):
		p.Kill()
		return false
	}
}

// Kill ends the process as kill -9 does, and waits until it is gone. It can be called twice.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.done
}

// maxTail bounds what is kept of a process's output.
const maxTail = 16 << 10

// Tail keeps the end of what is written to it.
type Tail struct {
	mu sync.Mutex
	b  []byte
}

// Write implements io.Writer.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	if over := len(t.b) - maxTail; over > 0 {
		t.b = append(t.b[:0], t.b[over:]...)
	}
	return len(p), nil
}

// String returns what is kept.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(bytes.TrimSpace(t.b))
}
