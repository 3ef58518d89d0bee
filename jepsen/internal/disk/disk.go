// Package disk is a file system that fails on request: it hangs, slows down, fills up, fails to sync, and loses power.
//
// A Disk serves a backing folder through FUSE. Every change goes to that folder at once, and the Disk remembers how to undo
// it until it is synced. The backing folder itself is never synced.
//
// The process that serves a Disk must not start a child whose binary or working directory is on it, and must not map its
// files: Go holds a thread during both, which the answer may need. Beyond tests it should not use the mount at all: if it is
// killed during such a call, it waits for its own answer and never ends.
package disk

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
)

// Disk is a mounted file system. Set and Hits may be called at any time; PowerLoss and Close one at a time.
type Disk struct {
	backing, at string
	unmount     func() error // nil while it is not mounted
	faults      faults

	mu    sync.Mutex // makes a change of the backing folder and its record one step
	data  unsyncedData
	names unsyncedNames
}

// Lost is what a power loss took.
type Lost struct {
	Bytes      int64 // of files, counted in the pages and sectors that went back to what they held before
	Operations int   // creations, links, renames and removals
}

// Mount serves the folder backing at the folder at. It needs Linux, /dev/fuse and the right to mount, which a user namespace
// gives. To read or change the backing folder directly, Close the disk first.
func Mount(backing, at string) (*Disk, error) {
	d := &Disk{backing: backing, at: at}
	if err := d.mount(); err != nil {
		return nil, fmt.Errorf("mount a disk at %s: %w", at, err)
	}
	return d, nil
}

// Close unmounts the disk, even if it is in use. The backing folder keeps all that was written.
func (d *Disk) Close() error {
	d.Set(Fault{})
	err := d.detach()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.data.syncAll()
	d.names.commit(len(d.names.log))
	return err
}

// PowerLoss drops some or all of what was not synced. The processes that use the disk must be dead.
//
// Each file loses all of its changes since its last sync, or some of its pages, or all from some sector on. Of the changes to
// folders a prefix stays, as in a journal. Syncing a file does not make its name durable. The Fault stays as it is.
func (d *Disk) PowerLoss(random *rand.Rand) (Lost, error) {
	if err := d.detach(); err != nil { // the kernel's caches go with the mount
		return Lost{}, err
	}
	d.mu.Lock()
	bytes, dataErr := d.data.lose(random) // first, since a removed file comes back as a copy
	operations, namesErr := d.names.lose(random)
	d.mu.Unlock()
	return Lost{Bytes: bytes, Operations: operations}, errors.Join(dataErr, namesErr, d.mount())
}

// Set replaces the disk's fault. The zero Fault mends the disk.
func (d *Disk) Set(f Fault) { d.faults.set(f) }

// Hits returns how many calls a Fault has affected so far, including each statfs that showed a full disk.
func (d *Disk) Hits() int64 { return d.faults.hits.Load() }

func (d *Disk) detach() error {
	if d.unmount == nil {
		return nil
	}
	if err := d.unmount(); err != nil {
		return fmt.Errorf("unmount the disk at %s: %w", d.at, err)
	}
	d.unmount = nil
	return nil
}
