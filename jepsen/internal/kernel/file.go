package kernel

import (
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	// meanSync is how long an fsync takes on a sound disk.
	meanSync = time.Millisecond
	// The space of a sound disk.
	totalSpace, freeSpace = 100 << 30, 80 << 30
)

// Disk is told of all changes below a directory, and may fail them. Files are real, so mmap, flock and links work, but they are never
// really synced. Only the Await methods may wait. The others are called after Enter.
type Disk interface {
	AwaitWrite()
	AwaitSync() syscall.Errno
	// Change is called before the bytes from start to end of a file change, and it grows to at least reach bytes. fd can be read.
	Change(inode uint64, fd int, start, end, reach int64) syscall.Errno
	Synced(inode uint64)
	// Create, Rename and Remove call do, which changes a directory.
	Create(path string, do func() error) error
	Rename(from, to string, do func() error) error
	Remove(path string, do func() error) error
	// Full returns the free bytes of a disk that is full.
	Full() (free int64, full bool)
}

// file is an open descriptor.
type file struct {
	owner   *Process
	inode   uint64
	appends bool
	disk    Disk // nil for a sound one
	twin    int  // another descriptor that the disk can read; 0 unless the file is on a Disk and open for writing
}

var (
	disks    = map[string]Disk{}
	files    = map[int]file{}
	modified = map[uint64]time.Time{} // by inode
)

// Mount puts a directory on a disk, until unmount.
func Mount(dir string, d Disk) (unmount func()) {
	disks[dir] = d
	return func() { delete(disks, dir) }
}

func diskOf(path string) Disk {
	for ; len(disks) > 0 && len(path) > 1; path = filepath.Dir(path) {
		if d := disks[path]; d != nil {
			return d
		}
	}
	return nil
}

// describesMachine reports whether a file tells of the real machine, on which no history may depend.
func describesMachine(path string) bool {
	return strings.HasPrefix(path, "/sys/") || (strings.HasPrefix(path, "/proc/") && !strings.HasPrefix(path, WorkingDir))
}

// OpenFile is os.OpenFile.
func (Calls) OpenFile(name string, flag int, perm os.FileMode) (f *os.File, err error) {
	if describesMachine(name) {
		return nil, &os.PathError{Op: "open", Path: name, Err: syscall.ENOENT}
	}
	opened := file{owner: Self(), disk: diskOf(name), appends: flag&os.O_APPEND != 0}
	defer Leave(Enter())
	open := func() error {
		f, err = os.OpenFile(name, flag&^os.O_TRUNC, perm) // the disk must see the old content first
		return err
	}
	if opened.disk != nil && flag&os.O_CREATE != 0 && !exists(name) {
		err = opened.disk.Create(name, open)
	} else {
		err = open()
	}
	if err != nil {
		return nil, err
	}
	fd := int(f.Fd())
	var stat syscall.Stat_t
	if err := syscall.Fstat(fd, &stat); err != nil {
		return nil, err
	}
	opened.inode = stat.Ino
	if opened.disk != nil && flag&syscall.O_ACCMODE != os.O_RDONLY {
		opened.twin, err = syscall.Open(name, os.O_RDWR, 0)
	}
	files[fd] = opened
	if err == nil && flag&os.O_TRUNC != 0 && stat.Size > 0 {
		if opened.twin > 0 {
			opened.disk.Change(opened.inode, opened.twin, 0, math.MaxInt64, 0) // shrinking needs no space
		}
		err = f.Truncate(0)
	}
	if flag&os.O_TRUNC != 0 || (flag&os.O_CREATE != 0 && stat.Size == 0) {
		modified[opened.inode] = time.Now()
	}
	return f, err
}

func exists(path string) bool { return syscall.Access(path, 0) == nil }

// ModTime returns when a file was last changed, in virtual time.
func (Calls) ModTime(inode uint64) time.Time { return modified[inode].Round(0) }

// BeforeWrite is called before n bytes are written at an offset, or at the file's position if that is negative.
func (Calls) BeforeWrite(fd int, offset int64, n int) syscall.Errno {
	f := files[fd]
	if offset < 0 && f.twin > 0 {
		whence := io.SeekCurrent
		if f.appends {
			whence = io.SeekEnd
		}
		offset, _ = syscall.Seek(fd, 0, whence) // the write reports a bad descriptor
	}
	return f.change(offset, offset+int64(n), offset+int64(n))
}

// BeforeTruncate is called before a file gets a size.
func (Calls) BeforeTruncate(fd int, size int64) syscall.Errno {
	return files[fd].change(size, math.MaxInt64, size)
}

// BeforeAllocate is called before a file grows to a size.
func (Calls) BeforeAllocate(fd int, size int64) syscall.Errno { return files[fd].change(0, 0, size) }

func (f file) change(start, end, reach int64) syscall.Errno {
	modified[f.inode] = time.Now()
	if f.twin <= 0 {
		return 0
	}
	f.disk.AwaitWrite()
	defer Leave(Enter())
	return f.disk.Change(f.inode, f.twin, start, end, reach)
}

// Sync is fsync.
func (Calls) Sync(fd int) syscall.Errno {
	f := files[fd]
	time.Sleep(meanSync/2 + rand.N(meanSync))
	if f.disk == nil {
		return 0
	}
	if errno := f.disk.AwaitSync(); errno != 0 {
		return errno
	}
	defer Leave(Enter())
	f.disk.Synced(f.inode)
	return 0
}

// Space is statfs.
func (Calls) Space(path string) (free, total int64) {
	if d := diskOf(path); d != nil {
		if free, full := d.Full(); full {
			return free, totalSpace
		}
	}
	return freeSpace, totalSpace
}

// BeforeClose is called before a descriptor is closed.
func (Calls) BeforeClose(fd int) {
	defer Leave(Enter())
	forget(fd)
}

func forget(fd int) {
	if twin := files[fd].twin; twin > 0 {
		_ = syscall.Close(twin) // it has no buffer
	}
	delete(files, fd)
}

func closeFiles(p *Process) {
	for fd, f := range files {
		if f.owner == p {
			forget(fd)
			_ = syscall.Flock(fd, syscall.LOCK_UN) // a mapping would keep the lock
			_ = syscall.Close(fd)
		}
	}
}
