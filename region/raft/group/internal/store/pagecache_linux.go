package store

import "golang.org/x/sys/unix"

// bypassCache makes the writes to a file go straight to the disk, if the kernel says that whole pages suit that. They still need a sync.
func bypassCache(fd uintptr) {
	var stat unix.Statx_t
	err := unix.Statx(int(fd), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &stat)
	if err != nil || stat.Mask&unix.STATX_DIOALIGN == 0 {
		return
	}
	if stat.Dio_offset_align == 0 || max(stat.Dio_offset_align, stat.Dio_mem_align) > pageBytes {
		return
	}
	if flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(fd, unix.F_SETFL, flags|unix.O_DIRECT) // the same writes work without it
	}
}

// evict drops a synced file from the page cache, where it could not bypass that. A log is seldom read again, and would push out the shards' tables.
func evict(fd uintptr) {
	_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) // only advice
}
