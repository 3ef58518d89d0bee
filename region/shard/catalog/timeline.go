package catalog

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// MaxSegments bounds the segments of a timeline.
const MaxSegments = 64

// Timeline says which generation of a job serves which windows. A window belongs to the last segment that begins before its end.
// The first segment begins at crdt.MinTime, and neighbours name different generations. A Timeline is immutable.
type Timeline []Segment

// Segment begins a generation's stretch of a timeline.
type Segment struct {
	After      int64             // it has the windows that end after this time
	Generation crdt.GenerationID // zero if that was deleted: the windows have no rows
}

// At returns the generation that serves the windows with an end.
func (t Timeline) At(end int64) crdt.GenerationID {
	i := len(t) - 1
	for i > 0 && t[i].After >= end {
		i--
	}
	return t[i].Generation
}

// Last returns the segment of all future windows.
func (t Timeline) Last() Segment { return t[len(t)-1] }

// Stretches yields each stretch of a generation, in order: it serves the windows that end after the first time, up to the second.
func (t Timeline) Stretches(id crdt.GenerationID) iter.Seq2[int64, int64] {
	return func(yield func(after, upTo int64) bool) {
		for i, s := range t {
			upTo := int64(crdt.MaxTime)
			if i+1 < len(t) {
				upTo = t[i+1].After
			}
			if s.Generation == id && !yield(s.After, upTo) {
				return
			}
		}
	}
}

// Serves reports whether a generation has a segment.
func (t Timeline) Serves(id crdt.GenerationID) bool {
	return slices.ContainsFunc(t, func(s Segment) bool { return s.Generation == id })
}

// Switched returns the timeline in which a generation serves all windows that end after a time. A switch, a correction and an undo
// are all this edit.
func (t Timeline) Switched(after int64, to crdt.GenerationID) Timeline {
	kept := slices.DeleteFunc(slices.Clone(t), func(s Segment) bool { return s.After >= after })
	return append(kept, Segment{after, to}).merged()
}

// without returns the timeline after the deletion of a generation.
func (t Timeline) without(id crdt.GenerationID) Timeline {
	next := slices.Clone(t)
	for i := range next {
		if next[i].Generation == id {
			next[i].Generation = crdt.GenerationID{}
		}
	}
	return next.merged()
}

func (t Timeline) merged() Timeline {
	return slices.CompactFunc(t, func(a, b Segment) bool { return a.Generation == b.Generation })
}

// FirstChange returns the time after which next first gives windows to another generation than t does. The deletion of a
// generation is no such change.
func (t Timeline) FirstChange(next Timeline) (after int64, changed bool) {
	after = crdt.MaxTime
	for _, s := range slices.Concat(t, next) {
		if s.After >= after {
			continue
		}
		if now := next.At(s.After + 1); now != t.At(s.After+1) && now != (crdt.GenerationID{}) {
			after, changed = s.After, true
		}
	}
	return after, changed
}

// AppendTo appends the timeline's encoding.
func (t Timeline) AppendTo(b []byte) []byte {
	return wire.AppendList(b, t, func(s Segment, b []byte) []byte { return append(binary.AppendVarint(b, s.After), s.Generation[:]...) })
}

// Timeline takes a timeline. Lineage.check says whether it is valid.
func (r *Reader) Timeline() Timeline {
	return wire.List(&r.Reader, MaxSegments, func() Segment { return Segment{r.Varint(), r.Take16()} }, nil)
}

func (t Timeline) valid() bool {
	for i := 1; i < len(t); i++ {
		if t[i].After <= t[i-1].After || t[i].Generation == t[i-1].Generation {
			return false
		}
	}
	return len(t) > 0 && len(t) <= MaxSegments && t[0].After == crdt.MinTime
}
