package rows

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/processor/record"
)

// A walk that passes longWalk versions in vain is remembered, and a reader remembers at most maxShortcuts.
const longWalk, maxShortcuts = 8, 1024

// shortcut is a range of a row's slots that close none of some gaps. Without it, a row that is often updated and looked up would cost the square of that.
type shortcut struct{ from, to []byte } // keys, of which neither is included

// fillFromOlder closes the gaps of r.current with the slots that a walk stands at and before.
func (r *JoinReader) fillFromOlder(slots *within) {
	for r.gaps.begin(r.current); len(r.gaps.items) > 0 && slots.more() && r.err == nil; {
		r.closeNextGap(slots)
	}
}

// closeNextGap walks past the first slot that closes a gap. r.sought follows the walk.
func (r *JoinReader) closeNextGap(slots *within) {
	name, from := fmt.Sprint(r.gaps.items)+string(r.key), bytes.Clone(slots.Slot().Key)
	known, passed := r.shortcuts[name], 0
	for closed := false; !closed && slots.more() && r.err == nil; slots.Next() {
		if at := slots.Slot().Key; bytes.Compare(at, known.from) > 0 && bytes.Compare(at, known.to) < 0 {
			passed += longWalk
			if !slots.seek(VersionsTime, known.to) {
				return
			}
		}
		var older record.Cell
		r.fail(older.Read(slots.Cell()))
		copy(r.sought, slots.Slot().Key)
		passed++
		if closed = r.gaps.closeWith(&older); closed {
			inherit(r.current, &older, true)
		}
	}
	if passed < longWalk || (bytes.Equal(r.sought, known.to) && bytes.Compare(known.from, from) < 0) {
		return
	}
	if r.shortcuts == nil || len(r.shortcuts) == maxShortcuts {
		r.shortcuts = map[string]shortcut{}
	}
	r.shortcuts[name] = shortcut{from, bytes.Clone(r.sought)}
}
