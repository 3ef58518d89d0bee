package outbox

import (
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Share is a generation's part of a sink that follows a timeline. Nil stands for a sink that is the generation's own, and gets all
// its windows. A Share is immutable. It is derived from what the shard was told, and never stored.
type Share struct {
	Began    crdt.GenerationID // with the outlet's name, it names the sink
	of       crdt.GenerationID
	timeline registry.Timeline
	digest   uint64
}

// ShareOf returns the Share that a Lineage, which may be nil, gives an outlet of a generation.
func ShareOf(l *registry.Lineage, id crdt.GenerationID, outlet string) *Share {
	if l == nil {
		return nil
	}
	sink, shared := l.Sink(id, outlet)
	if !shared {
		return nil
	}
	s := &Share{Began: sink.Began, of: id, timeline: l.TimelineOf(id, outlet)}
	if !slices.Equal(s.timeline, (*Share)(nil).Timeline(id)) {
		s.digest = xxh3.Hash(s.timeline.AppendTo(nil)) | 1
	}
	return s
}

// Timeline returns the one that the sink follows. id is the generation's.
func (s *Share) Timeline(id crdt.GenerationID) registry.Timeline {
	if s == nil {
		return registry.Timeline{{After: crdt.MinTime, Generation: id}}
	}
	return s.timeline
}

// Digest lets regions compare their timelines. It is 0 if the generation serves all windows.
func (s *Share) Digest() uint64 {
	if s == nil {
		return 0
	}
	return s.digest
}

// Equal reports whether two Shares of an outlet say the same.
func (s *Share) Equal(o *Share) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s.Began == o.Began && slices.Equal(s.timeline, o.timeline)
}

// Serves reports whether the generation sends the windows with an end.
func (s *Share) Serves(end int64) bool { return s == nil || s.timeline.At(end) == s.of }

// Skip moves a cursor over the windows of other generations: it returns the time after which the generation next serves, at least t.
// That is crdt.MaxTime if it serves nothing after t.
func (s *Share) Skip(t int64) int64 {
	if s == nil {
		return t
	}
	for after, upTo := range s.timeline.Stretches(s.of) {
		if upTo > t {
			return max(after, t)
		}
	}
	return crdt.MaxTime
}

// Clip returns the last time at or below t that the generation serves, crdt.MinTime for none.
func (s *Share) Clip(t int64) int64 {
	if s == nil {
		return t
	}
	last := int64(crdt.MinTime)
	for after, upTo := range s.timeline.Stretches(s.of) {
		if after < t {
			last = min(upTo, t)
		}
	}
	return last
}
