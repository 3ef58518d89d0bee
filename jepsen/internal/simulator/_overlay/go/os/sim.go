package os

import (
	"syscall"
	"time"
)

// Sim is the simulated kernel.
var Sim interface {
	Exit(code int)
	Getpid() int
	OpenFile(name string, flag int, perm FileMode) (*File, error)
	Mkdir(name string, perm FileMode) error
	Rename(from, to string) error
	Link(from, to string) error
	Remove(name string) error
	RemoveAll(name string) error
	ModTime(inode uint64) time.Time
}

// SimProcessState returns the state of a simulated process that has ended.
func SimProcessState(status syscall.WaitStatus) *ProcessState {
	return &ProcessState{status: status, rusage: new(syscall.Rusage)}
}
