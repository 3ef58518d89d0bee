package disk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

// simulated puts the same model of a disk behind the simulated kernel, in place of FUSE. It implements kernel.Disk.
type simulated struct{ *Disk }

func (d *Disk) mountSimulated() error {
	if err := errors.Join(os.Remove(d.at), os.Symlink(d.backing, d.at)); err != nil {
		return err
	}
	unmount := kernel.Mount(d.at, simulated{d})
	d.unmount = func() error {
		unmount()
		return nil
	}
	return nil
}

func (d simulated) AwaitWrite() { d.faults.beforeWrite(context.Background()) }

func (d simulated) AwaitSync() syscall.Errno { return d.faults.beforeSync(context.Background()) }

func (d simulated) Full() (free int64, full bool) {
	fault, _ := d.faults.current()
	if fault.Full {
		d.faults.hits.Add(1)
	}
	return int64(fault.Free), fault.Full
}

func (d simulated) Change(inode uint64, fd int, start, end, reach int64) syscall.Errno {
	var stat syscall.Stat_t
	switch {
	case syscall.Fstat(fd, &stat) != nil:
		return syscall.EBADF
	case !d.faults.take(reach - stat.Size):
		return syscall.ENOSPC
	}
	if err := d.data.change(inode, fd, stat.Size, start, end); err != nil {
		panic(err) // else a defect here would pass for a fault of the disk
	}
	return 0
}

func (d simulated) Synced(inode uint64) {
	d.data.sync(inode)
	d.names.sync(inode)
}

func (d simulated) Create(path string, do func() error) error {
	if !d.faults.take(1) {
		return &os.PathError{Op: "create", Path: path, Err: syscall.ENOSPC}
	}
	return d.record(operation{folders: [2]uint64{parentInode(path)}, path: path}, do)
}

func (d simulated) Rename(from, to string, do func() error) error {
	replaced, _ := os.Open(to) // mostly there is none
	return d.record(operation{folders: [2]uint64{parentInode(to), parentInode(from)}, from: from, path: to, replaced: replaced}, do)
}

func (d simulated) Remove(path string, do func() error) error {
	replaced, _ := os.Open(path) // do reports a missing file
	return d.record(operation{folders: [2]uint64{parentInode(path)}, path: path, replaced: replaced, removal: true}, do)
}

func (d simulated) record(op operation, do func() error) error {
	if err := do(); err != nil {
		op.release()
		return err
	}
	d.names.add(op)
	return nil
}

func parentInode(path string) uint64 {
	var stat syscall.Stat_t
	_ = syscall.Stat(filepath.Dir(path), &stat) // without a parent the operation fails
	return stat.Ino
}
