package remote

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// restrict lowers a process's priority, makes it the OOM killer's first choice, and limits its data to memory bytes (0: no
// limit).
func restrict(pid int, memory uint64) error {
	if err := syscall.Setpriority(syscall.PRIO_PGRP, pid, 10); err != nil {
		return ignoreExited(err)
	}
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0); err != nil {
		return ignoreExited(err)
	}
	if memory == 0 {
		return nil
	}
	return ignoreExited(unix.Prlimit(pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: memory, Max: memory}, nil))
}
