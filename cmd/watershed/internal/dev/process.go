package dev

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// spawner starts child processes from a single thread that lives until close. The system treats the end of the thread that
// started a child as the end of the child's parent (dieWithParent).
type spawner struct {
	starts chan func()
	done   chan struct{}
	once   sync.Once
}

func newSpawner() *spawner {
	s := &spawner{starts: make(chan func()), done: make(chan struct{})}
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with this goroutine
		for start := range s.starts {
			start()
		}
		close(s.done)
	}()
	return s
}

func (s *spawner) start(cmd *exec.Cmd) error {
	result := make(chan error, 1)
	s.starts <- func() { result <- cmd.Start() }
	return <-result
}

// close ends the thread, and with it all remaining children.
func (s *spawner) close() {
	s.once.Do(func() { close(s.starts) })
	<-s.done
}

// process is one run of a child process, from its start to its end.
type process struct {
	name    string
	cmd     *exec.Cmd
	log     string // the file with its output
	done    chan struct{}
	err     error       // how it ended; valid when done is closed
	stopped atomic.Bool // it was asked to end
}

// launch starts a child process that appends its output to a log file. It calls ended from another goroutine when the process
// has ended.
func launch(s *spawner, name, logFile string, argv, env []string, ended func(*process)) (*process, error) {
	if err := os.MkdirAll(filepath.Dir(logFile), 0o755); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	out, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	defer out.Close() // the child has its own copy
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = out, out, append(os.Environ(), env...)
	// The child gets its own process group. So Ctrl-C on the terminal reaches only this process, which stops the others in
	// order.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(cmd.SysProcAttr)
	if err := s.start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	p := &process{name: name, cmd: cmd, log: logFile, done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
		ended(p)
	}()
	return p, nil
}

func (p *process) pid() int { return p.cmd.Process.Pid }

func (p *process) alive() bool { return !clock.Closed(p.done) }

func (p *process) signal(sig syscall.Signal) {
	_ = p.cmd.Process.Signal(sig) // the process may have ended
}

// stop asks the process to end, and kills it if it has not ended after within. It can be called twice.
func (p *process) stop(within time.Duration) {
	p.stopped.Store(true)
	p.signal(syscall.SIGTERM)
	p.signal(syscall.SIGCONT) // a paused process does not react to other signals
	select {
	case <-p.done:
	case <-time.After(within):
		p.signal(syscall.SIGKILL)
		<-p.done
	}
}

// exitReason says how the process ended.
func (p *process) exitReason() string {
	if p.err == nil {
		return "exit status 0"
	}
	return p.err.Error()
}

// lastLogLine returns the last line of the process's log.
func (p *process) lastLogLine() string {
	const tail = 4096
	f, err := os.Open(p.log)
	if err != nil {
		return ""
	}
	defer f.Close()
	_, _ = f.Seek(-tail, io.SeekEnd) // a shorter file stays at its start
	text, err := io.ReadAll(io.LimitReader(f, tail))
	if err != nil {
		return ""
	}
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	return strings.TrimPrefix(strings.TrimSpace(string(lines[len(lines)-1])), "watershed: ")
}
