package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// fedStore returns a Store for a join that reads a stage. Its cursors show the fed rows as records: without their feeding shards.
func fedStore(store Store, keys plan.Keys) Store {
	return func() ([]Cursor, error) {
		cursors, err := store()
		for i, c := range cursors {
			cursors[i] = fedCursor{c, keys}
		}
		return cursors, err
	}
}

type fedCursor struct {
	Cursor
	keys plan.Keys
}

// Slot implements Stream.
func (c fedCursor) Slot() crdt.Slot {
	slot := c.Cursor.Slot()
	if slot.Time != SweepsTime { // a sweep comes from a topic, though its key ends with no name
		slot.Key = c.keys.WithoutPart(slot.Key)
	}
	return slot
}

// SeekGE implements Cursor. A slot may lie after the one that is sought only by its part.
func (c fedCursor) SeekGE(to crdt.Slot) bool {
	live := c.Cursor.SeekGE(to)
	for live && compareSlots(c.Slot(), to) < 0 {
		live = c.Next()
	}
	return live
}
