//go:build !watershed_next

package shard

// Format is the highest format that this build knows; see registry.ErrNewer.
const Format = newest

// Kinds is one above the greatest kind of command.
const Kinds = kindEnd

func firstNext(uint32) []Command { return nil }
