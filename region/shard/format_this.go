//go:build !watershed_next

package shard

import "github.com/watershed-db/watershed/internal/format"

// Format is the highest format that this build knows; see registry.ErrNewer.
const Format = format.Newest

func firstNext(uint32) []Command { return nil }
