package catalog

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// Offsets has an offset for each of some partitions, in the order of crdt.CompareSources. It is immutable.
type Offsets []LogOffset

// LogOffset is a position in a partition.
type LogOffset struct {
	Log    crdt.Source // see LogOf
	Offset int64       // of the first record after the position
}

func compareLogs(a, b LogOffset) int { return crdt.CompareSources(a.Log, b.Log) }

// OffsetsOf returns the greatest offset that some points have in each partition.
func OffsetsOf(points crdt.Frontier) Offsets {
	var all Offsets
	for source, point := range points {
		all = append(all, LogOffset{LogOf(source), point.Offset})
	}
	return all.Max(nil)
}

// Of returns the offset in the partition that a source reads.
func (o Offsets) Of(source crdt.Source) (offset int64, ok bool) {
	i, ok := slices.BinarySearchFunc(o, LogOffset{Log: LogOf(source)}, compareLogs)
	if !ok {
		return 0, false
	}
	return o[i].Offset, true
}

// Max returns the partitions of both, each with the greater offset.
func (o Offsets) Max(other Offsets) (merged Offsets) {
	all := slices.Concat(o, other)
	slices.SortFunc(all, compareLogs)
	for _, next := range all {
		if last := len(merged) - 1; last >= 0 && merged[last].Log == next.Log {
			merged[last].Offset = max(merged[last].Offset, next.Offset)
		} else {
			merged = append(merged, next)
		}
	}
	return merged
}

// AppendTo appends the encoding.
func (o Offsets) AppendTo(b []byte) []byte {
	return wire.AppendList(b, o, func(at LogOffset, b []byte) []byte {
		return binary.AppendVarint(crdt.AppendSource(b, at.Log), at.Offset)
	})
}

// Offsets decodes what AppendTo wrote.
func (r *Reader) Offsets() Offsets {
	return wire.List(&r.Reader, MaxSources, func() LogOffset { return LogOffset{r.Log(), r.Varint()} }, compareLogs)
}
