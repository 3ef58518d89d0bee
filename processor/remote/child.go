package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// maxSocket is the longest unix socket path that every system accepts.
const maxSocket = 103

// statusTryLater is the exit status of a process whose error is caused by the machine or a service, not by the record.
const statusTryLater = 75

// tempFailExit describes that exit.
type tempFailExit string

func (e tempFailExit) Error() string { return string(e) }

// child is one run of a process that a Processor has started.
type child struct {
	cmd    *exec.Cmd
	input  io.Closer // the child's standard input: nothing is written to it, and the child exits when it closes
	output *lineWriter
	folder string // holds its socket
	socket string
	// tooLarge says that a MemoryGuard has killed it.
	tooLarge atomic.Bool
	ended    chan struct{}
	err      error // how it ended; valid when ended is closed
}

// launch starts a child in a process group of its own, so that kill also reaches its descendants.
func launch(cfg *Config) (*child, error) {
	program, err := Program(cfg.Command, cfg.Env, cfg.Memory)
	if err != nil {
		return nil, err
	}
	c := &child{output: &lineWriter{tell: cfg.Output}, ended: make(chan struct{})}
	c.folder, err = os.MkdirTemp("", "ws")
	if err == nil && len(c.folder) > maxSocket-2 {
		os.Remove(c.folder)
		c.folder, err = os.MkdirTemp("/tmp", "ws")
	}
	if err != nil {
		return nil, fmt.Errorf("create a directory for the UDF server's socket: %w", err)
	}
	c.socket = filepath.Join(c.folder, "s")
	c.cmd = exec.Command(program[0], program[1:]...)
	c.cmd.Dir, c.cmd.Env = cfg.Folder, append(cfg.Env[:len(cfg.Env):len(cfg.Env)], "WATERSHED_SOCKET="+c.socket)
	c.cmd.Stdout, c.cmd.Stderr = c.output, c.output
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.cmd.WaitDelay = cmp.Or(cfg.waitDelay, time.Second) // for descendants that keep its output open
	c.input, err = c.cmd.StdinPipe()
	if err == nil {
		err = c.cmd.Start()
	}
	if err != nil {
		os.RemoveAll(c.folder)
		return nil, err
	}
	go func() {
		c.err = c.cmd.Wait()
		close(c.ended)
	}()
	if cfg.Guard != nil {
		cfg.Guard.add(c)
	}
	if cfg.Background {
		if err := restrict(c.cmd.Process.Pid, cfg.Memory); err != nil {
			c.kill()
			return nil, fmt.Errorf("set resource limits on the UDF process: %w", err)
		}
	}
	return c, nil
}

// kill kills the child and its descendants. It may be called twice.
func (c *child) kill() {
	// The group outlives its first process while it has other members; its id can be reused only after all have exited.
	_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL)
	<-c.ended
	c.input.Close()
	os.RemoveAll(c.folder)
}

// exitReason says how the child ended, with the last line that it printed.
func (c *child) exitReason() string {
	if c.tooLarge.Load() {
		return containerFull
	}
	how := "ended"
	if exit, ok := errors.AsType[*exec.ExitError](c.err); ok {
		how = exit.Error()
	}
	if last := c.output.lastLine(); last != "" {
		how += ": " + last
	}
	return how
}

// explain returns why the child stopped answering with err: how it exited, if it did. It waits a moment for the exit,
// unless closing is done, when nobody needs the reason.
func (c *child) explain(closing context.Context, err error) error {
	if errors.Is(err, errLate) {
		return err
	}
	select {
	case <-c.ended:
		if c.cmd.ProcessState.ExitCode() == statusTryLater {
			return tempFailExit(c.exitReason())
		}
		return errors.New(c.exitReason())
	case <-time.After(2 * c.cmd.WaitDelay): // connections close before a process has ended
	case <-closing.Done():
	}
	return err
}
