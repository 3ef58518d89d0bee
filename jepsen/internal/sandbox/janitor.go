package sandbox

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// startJanitor starts a process that removes the folder when this one ends.
func (s *Sandbox) startJanitor() (err error) {
	s.janitor = exec.Command(s.self, JanitorRole, s.Dir)
	s.janitor.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	s.alive, err = s.janitor.StdinPipe()
	if err != nil {
		return err
	}
	return s.janitor.Start()
}

// Close removes the folder.
func (s *Sandbox) Close() error { return errors.Join(s.alive.Close(), s.janitor.Wait()) }

// RunJanitor waits for the end of its input, and then removes a folder. Processes that are being killed may still write there, so
// it tries for a while.
func RunJanitor(dir string) (err error) {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	_, _ = io.Copy(io.Discard, os.Stdin) // an error ends it too
	for range 100 {
		if err = os.RemoveAll(dir); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}
