// Package stored is what the drivers share to read rows back: their JSON, their keys, and the records of a topic.
package stored

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// Sum hashes a row's values as a target has them. It is never 0.
func Sum(values []byte) uint64 { return max(xxh3.Hash(values), 1) }

// Unreadable marks an error that lasts until somebody follows the advice.
func Unreadable(err error, advice string) error {
	return fmt.Errorf("%w: %w: %s", emit.ErrUnreadable, err, advice)
}

var firstBound, lastBound = (&rows.Row{Start: crdt.MinTime, End: crdt.MaxTime}).Bounds()

// After returns a function that passes the versions of the windows that end after a time on to see. It leaves out a window whose
// bounds were cut to the years 1 to 9999: it would seem to be one that the job lacks.
func After(after int64, see func(*emit.Held) error) func(*emit.Held) error {
	return func(h *emit.Held) error {
		cut := h.Start == firstBound.UnixMilli() || h.End == lastBound.UnixMilli()
		if h.End <= after || (cut && !emit.IsSweep(&h.Row)) {
			return nil
		}
		return see(h)
	}
}

// Reset empties a version, and keeps its memory. It is then of the global window.
func Reset(h *emit.Held) {
	*h = emit.Held{Row: rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Key: h.Key[:0], KeyValues: h.KeyValues[:0]}}
}
