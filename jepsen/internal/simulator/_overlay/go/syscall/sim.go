package syscall

import (
	"runtime"
	"unsafe"
)

// Sim is the simulated kernel.
var Sim interface {
	Getenv(key string) (value string, found bool)
	Kill(pid int, s Signal) error
	BeforeWrite(fd int, offset int64, n int) Errno
	BeforeTruncate(fd int, size int64) Errno
	BeforeAllocate(fd int, size int64) Errno
	BeforeClose(fd int)
	Sync(fd int) Errno
	Space(path string) (free, total int64)
}

// simCall reports whether the simulated kernel has answered a system call. An argument that is an address becomes a pointer here, before
// the stack can move.
//
//go:nosplit
func simCall(trap, a1, a2, a3, a4 uintptr) (answered bool, errno Errno) {
	switch trap {
	case SYS_FSYNC, SYS_FDATASYNC, SYS_FTRUNCATE, SYS_FALLOCATE, SYS_CLOSE:
		return simFileCall(trap, int(a1), int64(a2), int64(a3), int64(a4))
	case SYS_CLOCK_GETTIME:
		simBootTime((*Timespec)(unsafe.Pointer(a2)))
		return true, 0
	case SYS_STATFS:
		simStatfs((*byte)(unsafe.Pointer(a1)), (*Statfs_t)(unsafe.Pointer(a2)))
		return true, 0
	}
	return false, 0
}

func simFileCall(trap uintptr, fd int, a, b, c int64) (answered bool, errno Errno) {
	switch trap {
	case SYS_CLOSE:
		Sim.BeforeClose(fd)
	case SYS_FTRUNCATE:
		errno = Sim.BeforeTruncate(fd, a)
	case SYS_FALLOCATE:
		if a != 0 { // it only reserves space
			return true, 0
		}
		errno = Sim.BeforeAllocate(fd, b+c)
	default:
		return true, Sim.Sync(fd)
	}
	return errno != 0, errno
}

func simBootTime(t *Timespec) {
	const booted = 1798000000e9
	*t = NsecToTimespec(runtime.SimClock() - booted)
}

func simStatfs(path *byte, s *Statfs_t) {
	const block = 4096
	var name []byte
	for ; *path != 0; path = (*byte)(unsafe.Add(unsafe.Pointer(path), 1)) {
		name = append(name, *path)
	}
	free, total := Sim.Space(string(name))
	*s = Statfs_t{Bsize: block, Frsize: block, Blocks: uint64(total / block), Bfree: uint64(free / block), Bavail: uint64(free / block)}
}
