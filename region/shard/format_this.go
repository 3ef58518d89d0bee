//go:build !watershed_next

package shard

// Format is the highest format that this build knows; see registry.ErrNewer.
const Format = newest

func firstNext(uint32) []Command { return nil }
