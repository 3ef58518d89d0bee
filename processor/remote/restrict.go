package remote

import (
	"errors"
	"io/fs"
	"syscall"
)

// gone skips the error of a process that has ended already: how it ended says more.
func gone(err error) error {
	if errors.Is(err, syscall.ESRCH) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
