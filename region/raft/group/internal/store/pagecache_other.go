//go:build !linux

package store

// Only Linux is told which files to keep out of its page cache.

func bypassCache(uintptr) {}

func evict(uintptr) {}
