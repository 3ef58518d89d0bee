//go:build !linux

package remote

import "syscall"

// restrict lowers a process's priority. Its memory is not bounded: this system has no such limit for another process.
func restrict(pid int, _ uint64) error {
	return ignoreExited(syscall.Setpriority(syscall.PRIO_PGRP, pid, 10))
}
