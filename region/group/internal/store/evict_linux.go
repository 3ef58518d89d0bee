package store

import "golang.org/x/sys/unix"

// evict drops a synced file from the page cache. A log is seldom read again, and would push out the shards' tables.
func evict(fd uintptr) {
	_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) // only advice
}
