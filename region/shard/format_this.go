//go:build !watershed_next

package shard

import "github.com/watershed-db/watershed/internal/format"

// Format is the highest format that this build knows; see catalog.ErrNewer.
const Format = format.Newest

// firstCommands lists the commands that a shard is given when a format comes into force. They are idempotent.
func firstCommands(uint32) []Command { return nil }
