package disk

import (
	"context"
	"math"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"golang.org/x/sys/unix"
)

// file is an open file. Its exported methods implement the File interfaces of package fs.
type file struct {
	plainCalls
	disk  *Disk
	inode uint64
	fd    int
}

// plainCalls go to the backing file as they are. Passthrough, ioctl and copy_file_range are left out, since they change a file
// without a Write.
type plainCalls interface {
	fs.FileReader
	fs.FileGetattrer
	fs.FileSetattrer
	fs.FileReleaser
}

func newFile(d *Disk, inode uint64, backing *fs.LoopbackFile) *file {
	fd, _ := backing.PassthroughFd()
	return &file{backing, d, inode, fd}
}

// change calls do, which changes the bytes from start to end and makes the file at least reach bytes long.
func (f *file) change(ctx context.Context, start, end, reach int64, do func(size int64) error) syscall.Errno {
	if errno := f.disk.faults.beforeWrite(ctx); errno != 0 {
		return errno
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	var stat unix.Stat_t
	if err := unix.Fstat(f.fd, &stat); err != nil {
		return fs.ToErrno(err)
	}
	if !f.disk.faults.take(reach - stat.Size) {
		return syscall.ENOSPC
	}
	if err := f.disk.data.change(f.inode, f.fd, stat.Size, start, end); err != nil {
		return fs.ToErrno(err)
	}
	return fs.ToErrno(do(stat.Size))
}

func (f *file) Write(ctx context.Context, data []byte, offset int64) (uint32, syscall.Errno) {
	end, written := offset+int64(len(data)), 0
	errno := f.change(ctx, offset, end, end, func(int64) (err error) {
		written, err = unix.Pwrite(f.fd, data, offset)
		return err
	})
	return uint32(max(written, 0)), errno
}

func (f *file) truncate(ctx context.Context, size int64) syscall.Errno {
	return f.change(ctx, size, math.MaxInt64, size, func(int64) error { return unix.Ftruncate(f.fd, size) })
}

// Allocate reserves nothing in the backing folder: it only sets the size.
func (f *file) Allocate(ctx context.Context, offset, length uint64, mode uint32) syscall.Errno {
	switch end := int64(offset + length); mode {
	case 0:
		return f.change(ctx, 0, 0, end, func(size int64) error { return unix.Ftruncate(f.fd, max(size, end)) })
	case unix.FALLOC_FL_KEEP_SIZE:
		return 0
	}
	return syscall.EINVAL
}

func (f *file) Fsync(ctx context.Context, _ uint32) syscall.Errno {
	if errno := f.disk.faults.beforeSync(ctx); errno != 0 {
		return errno
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.data.sync(f.inode)
	return 0
}

// Flush tells the kernel to stop asking at each close. Else a process that dies with a file of its own Disk open waits for itself.
func (f *file) Flush(context.Context) syscall.Errno { return syscall.ENOSYS }
