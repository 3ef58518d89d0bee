//go:build !linux

package store

// evict does nothing: only Linux is told which files to drop from its page cache.
func evict(uintptr) {}
