package coordinator

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// maxPastRanges bounds the ranges that are remembered of one log. A worker reports at most a few in a second.
const maxPastRanges = 128

// pastRanges has the empty ranges that workers have lately reported, by log. EmptyRangesNote has only the newest, but a generation that
// begins as a copy has a point that its original may have left since. If retention has removed the markers there, only the range of that
// time proves that no record is lost.
type pastRanges map[crdt.Source][]offsetRange

// offsetRange is an emptyRange without its log.
type offsetRange struct{ from, to int64 }

// add remembers the range that a report about one of the region's own sources has, if any.
func (p pastRanges) add(source crdt.Source, s SourceStatus) {
	log, r := catalog.LogOf(source), offsetRange{s.Offset, s.Read}
	if r.to <= r.from || slices.Contains(p[log], r) {
		return
	}
	list := append(p[log], r)
	p[log] = slices.Delete(list, 0, max(len(list)-maxPastRanges, 0))
}

// forStopped returns the range that leads furthest from the offset at which a worker has stopped a source.
func (p pastRanges) forStopped(source crdt.Source, s SourceStatus) (best offsetRange, ok bool) {
	if s.Stopped == "" {
		return best, false
	}
	for _, r := range p[catalog.LogOf(source)] {
		if r.from <= s.Offset && r.to > max(s.Offset, best.to) {
			best, ok = r, true
		}
	}
	return best, ok
}
