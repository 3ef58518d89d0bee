// Package durable writes files so that they survive a crash, and locks their folders.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ErrLocked says that another process holds a lock.
const ErrLocked = unix.EWOULDBLOCK

// Write writes a file and syncs it. Its name is durable only once its folder is synced too.
func Write(path string, content []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// Replace writes a file by way of temp, which is in the same folder. After a crash the file is either the old one or the
// new one.
func Replace(path, temp string, content []byte, mode fs.FileMode) error {
	if err := Write(temp, content, mode); err != nil {
		_ = os.Remove(temp) // it may be what fills the disk
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// SyncFolder makes the names in a folder durable.
func SyncFolder(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Lock locks a file, which it creates if it is missing, until the result is closed or the process ends. It fails with ErrLocked
// and does not wait.
func Lock(path string, mode fs.FileMode) (*LockedFile, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, mode)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &LockedFile{f}, nil
}

// LockedFile is a file that Lock has locked.
type LockedFile struct{ *os.File }

// Close releases the lock. Closing the file alone would not, while a child process that is starting has a copy of its descriptor.
func (f *LockedFile) Close() error {
	return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.File.Close())
}
