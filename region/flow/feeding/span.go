package feeding

import (
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// A place is a crdt.Slot that stands between slots: before those of its time whose keys are not less.
// It parts the slots of a row only if it is a sorted slot itself.

// placeOf returns the place before the slots of a row.
func placeOf(s crdt.Slot) crdt.Slot {
	key, _, _ := keyspace.CutPart(s.Key)
	return crdt.Slot{Time: s.Time, Key: key}
}

func before(a, b crdt.Slot) bool { return crdt.CompareSlots(a, b) < 0 }

// afterKeys is greater than every key, and than all that follows a row's key in its slots.
var afterKeys = []byte{0xff}

// span is the slots from one place up to another.
type span struct{ from, to crdt.Slot }

var everything = spanOfTimes(crdt.MinTime, crdt.MaxTime)

// spanOfTimes returns the slots of the times in [first, last].
func spanOfTimes(first, last int64) span {
	return span{crdt.Slot{Time: first}, crdt.Slot{Time: last, Key: afterKeys}}
}

// spanOfKey returns the slots of the row at a place. It does not share the key's bytes.
func spanOfKey(place crdt.Slot) span {
	end := slices.Concat(place.Key, afterKeys)
	return span{crdt.Slot{Time: place.Time, Key: end[:len(place.Key)]}, crdt.Slot{Time: place.Time, Key: end}}
}

// wholeTimes widens spans to all keys of their times.
func wholeTimes(spans []span) []span {
	for i, x := range spans {
		spans[i] = spanOfTimes(x.from.Time, x.to.Time)
	}
	return spans
}

// union sorts spans, and joins those that meet. Other functions take spans only in this form.
func union(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return crdt.CompareSlots(a.from, b.from) })
	joined := spans[:0]
	for _, x := range spans {
		switch last := len(joined) - 1; {
		case last < 0 || before(joined[last].to, x.from):
			joined = append(joined, x)
		case before(joined[last].to, x.to):
			joined[last].to = x.to
		}
	}
	return joined
}

// endingAfter returns the index of the first span that ends after a slot or a place.
func endingAfter(spans []span, s crdt.Slot) int {
	return sort.Search(len(spans), func(i int) bool { return before(s, spans[i].to) })
}

func covers(spans []span, s crdt.Slot) bool {
	i := endingAfter(spans, s)
	return i < len(spans) && !before(s, spans[i].from)
}

// cutSpans returns what spans have before a place, and the rest.
func cutSpans(spans []span, place crdt.Slot) (low, high []span) {
	i := endingAfter(spans, place)
	if i == len(spans) || !before(spans[i].from, place) {
		return spans[:i:i], spans[i:]
	}
	return append(spans[:i:i], span{spans[i].from, place}), slices.Concat([]span{{place, spans[i].to}}, spans[i+1:])
}

// slotRange returns the span as a Feed has it, where an empty ToKey stands after all keys.
func (x span) slotRange() shard.SlotRange {
	r := shard.SlotRange{From: x.from.Time, FromKey: x.from.Key, To: x.to.Time, ToKey: x.to.Key}
	if len(r.ToKey) == 0 {
		r.To--
	}
	return r
}
