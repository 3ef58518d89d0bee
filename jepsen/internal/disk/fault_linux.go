package disk

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// beforeWrite waits while the disk hangs.
//
// The kernel interrupts a call for any signal, also the one by which Go preempts. A real disk never answers EINTR, so only a
// caller that is being killed gets it: it cannot die before it has an answer.
func (f *faults) beforeWrite(ctx context.Context) syscall.Errno {
	fault, replaced := f.current()
	if fault.Hang {
		f.hits.Add(1)
	}
	for ; fault.Hang; fault, replaced = f.current() {
		select {
		case <-replaced:
		case <-ctx.Done():
			if caller, ok := fuse.FromContext(ctx); !ok || dying(caller.Pid) {
				return syscall.EINTR
			}
			time.Sleep(20 * time.Millisecond) // the kernel interrupts a call only once
		}
	}
	return 0
}

// beforeSync waits while the disk hangs or is slow, and returns what the sync fails with.
func (f *faults) beforeSync(ctx context.Context) syscall.Errno {
	if errno := f.beforeWrite(ctx); errno != 0 {
		return errno
	}
	fault, replaced := f.current()
	if fault.Slow > 0 || fault.FailSync {
		f.hits.Add(1)
	}
	if fault.Slow > 0 {
		select {
		case <-time.After(fault.Slow):
		case <-replaced:
		}
		if caller, ok := fuse.FromContext(ctx); ok && ctx.Err() != nil && dying(caller.Pid) {
			return syscall.EINTR // the power may be gone with the process
		}
	}
	if fault.FailSync {
		return syscall.EIO
	}
	return 0
}

// dying reports whether SIGKILL is pending for a thread. Where /proc can't tell, it says yes.
func dying(thread uint32) bool {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return true // it shows another pid namespace
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", thread))
	_, rest, _ := strings.Cut(string(status), "SigPnd:")
	var pending uint64
	_, err := fmt.Sscanf(rest, "%x", &pending)
	return err != nil || pending&(1<<(syscall.SIGKILL-1)) != 0
}
