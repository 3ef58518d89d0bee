package processor

import (
	"context"
	"errors"
	"os"
	"syscall"
)

// Invalid marks an error as the record's fault: the record goes aside, and is not asked about again. It returns nil for nil.
func Invalid(err error) error { return blame(err, true) }

// Unavailable marks an error as the fault of a service or the machine: the record waits, for as long as it takes. It returns
// nil for nil.
func Unavailable(err error) error { return blame(err, false) }

// blamed is an error of which the author has said whose fault it is.
type blamed struct {
	error
	record bool
}

func (e blamed) Unwrap() error { return e.error }

func blame(err error, record bool) error {
	if err == nil {
		return nil
	}
	return blamed{err, record}
}

// machineError is an error caused by this machine, not by the record: the process exits without answering, so that the
// batch is retried elsewhere.
type machineError struct{ error }

// ofRecord reports whether the record is surely at fault.
func ofRecord(err error) bool {
	said, _ := errors.AsType[blamed](err)
	return said.record
}

// ofMachine reports whether another machine, or a later call, might answer. See MapRequest for recorded.
func ofMachine(err error, recorded bool) bool {
	if said, ok := errors.AsType[blamed](err); ok {
		return !said.record
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		switch errno {
		case syscall.EOVERFLOW, syscall.EINVAL:
			return false
		case syscall.ENOENT, syscall.ENOTDIR, syscall.EISDIR, syscall.EEXIST, syscall.EACCES, syscall.ELOOP, syscall.ENAMETOOLONG:
			return !recorded // the record may have named the path, or this machine may lack a file that others have
		}
		return true
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, os.ErrDeadlineExceeded)
}
