package keyspace

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// DamageError reports that the disk does not hold what was written. It matches ErrCorrupt.
type DamageError struct {
	File string // where it was found, as far as known; else the store's directory
	Err  error
}

// Error names the file.
func (e *DamageError) Error() string { return fmt.Sprintf("%s is damaged: %v", e.File, e.Err) }

func (e *DamageError) Unwrap() error { return e.Err }

// Is makes the error match ErrCorrupt.
func (e *DamageError) Is(target error) bool { return target == ErrCorrupt }

// IsDamage reports whether an error says that stored bytes are not what was written.
func IsDamage(err error) bool { return errors.Is(err, ErrCorrupt) || pebble.IsCorruptionError(err) }

// openDamage decides whether an error from opening a used data directory means damage. Every error does unless the machine
// caused it, because the database reports a damaged file as missing, malformed or wrong.
func openDamage(dir string, err error) error {
	var damage *DamageError
	if err == nil || errors.As(err, &damage) || errors.Is(err, ErrFormat) || vfs.IsNoSpaceError(err) ||
		errors.Is(err, fs.ErrPermission) {
		return err
	}
	if number, ok := errors.AsType[syscall.Errno](err); ok && number != syscall.ENOENT && !unreadable(err) {
		return err
	}
	return &DamageError{File: dir, Err: err}
}

// unreadable reports whether the disk could not give back what it holds. One that fails to write may hold everything, and work again.
func unreadable(err error) bool {
	call, ok := errors.AsType[*fs.PathError](err)
	return ok && errors.Is(err, syscall.EIO) && call.Op == "read"
}
