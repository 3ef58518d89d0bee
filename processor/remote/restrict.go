package remote

import (
	"errors"
	"io/fs"
	"syscall"
)

// ignoreExited ignores the error for a process that has already exited: its exit status says more.
func ignoreExited(err error) error {
	if errors.Is(err, syscall.ESRCH) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
