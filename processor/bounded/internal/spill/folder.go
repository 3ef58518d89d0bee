package spill

import (
	"errors"
	"fmt"
	"os"
	"sync"
)

// ErrDisk is wrapped by all errors of temporary files.
var ErrDisk = errors.New("temporary file")

// Folder makes temporary files. A file has no name while it is used, so nothing is left of it however the process ends. It is safe for
// concurrent use.
type Folder struct {
	Path string // "" is os.TempDir

	mu     sync.Mutex
	open   map[*os.File]struct{}
	closed bool
}

func diskError(err error) error { return fmt.Errorf("%w: %w", ErrDisk, err) }

func (d *Folder) create() (*os.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, diskError(os.ErrClosed)
	}
	f, err := os.CreateTemp(d.Path, "watershed-run-")
	if err != nil {
		return nil, diskError(err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, diskError(errors.Join(err, f.Close()))
	}
	if d.open == nil {
		d.open = make(map[*os.File]struct{})
	}
	d.open[f] = struct{}{}
	return f, nil
}

// drop gives a file's room on the disk back.
func (d *Folder) drop(f *os.File) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, f)
	_ = f.Close() // nobody reads it again
}

// Files returns how many files are open.
func (d *Folder) Files() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.open)
}

// Close drops all files, and makes no more. Whatever still uses one fails.
func (d *Folder) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for f := range d.open {
		_ = f.Close()
	}
	d.open, d.closed = nil, true
}
