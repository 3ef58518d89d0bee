package shard

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

// changedKeyBytes is about the most that ChangedKeys passes on at a time.
const changedKeyBytes = 1 << 20

// GrewFrom reports whether a stage is a first one with a global window, and has only been added to since it was before. Then
// ChangedKeys finds all that has changed, however many dirty rows its outboxes have forgotten.
func (g *StageView) GrewFrom(before *StageView) bool {
	replaced := func(origin crdt.RegionID) bool { return g.Copy(origin) != before.Copy(origin) }
	return !g.Spec.IsFed() && g.Spec.Window.Kind == keyspace.Global && g.Spec == before.Spec && !g.Plan.Expires() &&
		!slices.ContainsFunc(slices.Concat(g.Origins(), before.Origins()), replaced)
}

// ChangedKeys calls each with the keys whose slots were added to or swept after an applied index: as dirty rows name them, in order, and at most
// n at a time. It walks over all slots of a global window, which costs far less than making their rows.
func (s *Snapshot) ChangedKeys(g *StageView, after uint64, n int, each func(keys [][]byte) error) (err error) {
	sweeps, err := s.sweepsAfter(g, after)
	if err != nil {
		return err
	}
	var streams []rows.Stream
	for _, c := range g.copies() {
		it, failed := s.view.Iter(c, crdt.MaxTime, crdt.MaxTime)
		if failed != nil {
			return fmt.Errorf("find the changed rows of job %s: %w", g.Name, failed)
		}
		defer func() { err = errors.Join(err, it.Close()) }()
		streams = append(streams, changedSlots{it, after, sweeps})
	}
	var keys [][]byte
	size := 0
	slots, suffixes := rows.MergeStreams(streams...), g.Spec.Keys()
	for slots.Next() {
		key := suffixes.UserKey(slots.Slot().Key)
		if len(keys) > 0 && bytes.Equal(key, keys[len(keys)-1]) {
			continue
		}
		if len(keys) == n || size >= changedKeyBytes {
			if err := each(keys); err != nil {
				return err
			}
			keys, size = keys[:0], 0
		}
		keys, size = append(keys, bytes.Clone(key)), size+len(key)
	}
	if slots.Err() != nil || len(keys) == 0 {
		return slots.Err()
	}
	return each(keys)
}

// changedSlots is the stream of the slots that were written or swept after an applied index.
type changedSlots struct {
	*keyspace.Iter
	after  uint64
	sweeps *rows.Sweeps // nil for none
}

// Next implements rows.Stream.
func (c changedSlots) Next() bool {
	for c.Iter.Next() {
		if c.Changed() > c.after || (c.sweeps != nil && c.sweeps.Concern(c.Cell())) {
			return true
		}
	}
	return false
}
