package exec

import (
	"context"
	"os"
	"syscall"
)

// Sim is the simulated kernel.
var Sim interface {
	Start(ctx context.Context, cmd *Cmd) (pid int, err error)
	Wait(pid int) syscall.WaitStatus
}

func (c *Cmd) simStart() error {
	closeDescriptors(c.childIOFiles)
	pid, err := Sim.Start(c.ctx, c)
	if err == nil {
		c.Process = &os.Process{Pid: pid}
	}
	return err
}

func (c *Cmd) simWait() error {
	c.ProcessState = os.SimProcessState(Sim.Wait(c.Process.Pid))
	if !c.ProcessState.Success() {
		return &ExitError{ProcessState: c.ProcessState}
	}
	return nil
}
