package kernel

import (
	"errors"
	"os"
	"path/filepath"
)

// Mkdir is os.Mkdir.
func (Calls) Mkdir(name string, perm os.FileMode) error {
	return create(name, func() error { return os.Mkdir(name, perm) })
}

// Link is os.Link.
func (Calls) Link(from, to string) error {
	return create(to, func() error { return os.Link(from, to) })
}

func create(path string, do func() error) error {
	defer Leave(Enter())
	if d := diskOf(path); d != nil && !exists(path) {
		return d.Create(path, do)
	}
	return do()
}

// Rename is os.Rename.
func (Calls) Rename(from, to string) error {
	defer Leave(Enter())
	do := func() error { return os.Rename(from, to) }
	if d := diskOf(to); d != nil {
		return d.Rename(from, to, do)
	}
	return do()
}

// Remove is os.Remove.
func (Calls) Remove(name string) error {
	defer Leave(Enter())
	do := func() error { return os.Remove(name) }
	if d := diskOf(name); d != nil {
		return d.Remove(name, do)
	}
	return do()
}

// RemoveAll is os.RemoveAll. On a Disk it removes one name at a time, so that a power loss can undo a part.
func (c Calls) RemoveAll(name string) error {
	if diskOf(name) == nil {
		defer Leave(Enter())
		return os.RemoveAll(name)
	}
	entries, _ := os.ReadDir(name) // a file has none
	for _, entry := range entries {
		if err := c.RemoveAll(filepath.Join(name, entry.Name())); err != nil {
			return err
		}
	}
	if err := c.Remove(name); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
