package shard

import (
	"cmp"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// maxPins bounds the pins of a Ring: one for each member number.
const maxPins = 1 << 16

// Ring says which of some numbered items are kept: the eras of an origin, or the marks of a source. It keeps the latest ones, as many
// as its size, and for each other region those around the point that the region last reported.
type Ring struct {
	Kept uint64 // how many were ever kept
	Pins []Pin  // by region; replaced, never changed
}

// sourceMarkRange is the items numbered from From to below To.
type sourceMarkRange struct{ From, To uint64 }

// Pin keeps the items that another region may stand at, however far the ring moves on.
type Pin struct {
	Region crdt.RegionID
	At     uint64 // the number that it was set around
	sourceMarkRange
}

func (p Pin) append(b []byte) []byte {
	return appendUvarint(appendUvarint(appendUvarint(wire.AppendBytes(b, p.Region), p.At), p.From), p.To)
}

func readPins(r *catalog.Reader) []Pin {
	return wire.List(&r.Reader, maxPins, func() Pin { return Pin{r.Region(), r.Uvarint(), sourceMarkRange{r.Uvarint(), r.Uvarint()}} },
		func(a, b Pin) int { return cmp.Compare(a.Region, b.Region) })
}

// Pin returns the pin of a region.
func (r Ring) Pin(region crdt.RegionID) (Pin, bool) {
	return lists.Find(r.Pins, func(p Pin) bool { return p.Region == region })
}

// keptRanges lists the items that are kept, in order and with gaps between the ranges. The last range includes all future items.
func (r Ring) keptRanges(size uint64) []sourceMarkRange {
	all := []sourceMarkRange{{r.Kept - min(r.Kept, size), math.MaxUint64}}
	for _, p := range r.Pins {
		all = append(all, p.sourceMarkRange)
	}
	slices.SortFunc(all, func(a, b sourceMarkRange) int { return cmp.Compare(a.From, b.From) })
	merged := all[:1]
	for _, x := range all[1:] {
		if last := &merged[len(merged)-1]; x.From <= last.To {
			last.To = max(last.To, x.To)
		} else {
			merged = append(merged, x)
		}
	}
	return merged
}

// add counts one more item. If over is true, item n is no longer among the latest, and is not pinned.
func (r *Ring) add(size uint64) (n uint64, over bool) {
	n, over = r.Kept-size, r.Kept >= size
	r.Kept++
	return n, over && !slices.ContainsFunc(r.Pins, func(p Pin) bool { return p.From <= n && n < p.To })
}

// pinAround returns a pin with half a ring on either side of an item, as far as those are kept. The region may have
// moved on since it reported, and it may come back from an older checkpoint.
func (r Ring) pinAround(region crdt.RegionID, n, size uint64) Pin {
	n = min(n, r.Kept)
	ranges := r.keptRanges(size)
	kept := ranges[slices.IndexFunc(ranges, func(x sourceMarkRange) bool { return n < x.To })]
	n = max(n, kept.From)
	return Pin{region, n, sourceMarkRange{max(kept.From, n-min(n, size/2)), min(kept.To, n+size/2)}}
}

// repin replaces a region's pin by another, or by none, and returns the items that nothing keeps any more.
func (r *Ring) repin(region crdt.RegionID, size uint64, with ...Pin) (freed []sourceMarkRange, changed bool) {
	was, _ := r.Pin(region)
	pins := append(lists.Filter(r.Pins, func(p Pin) bool { return p.Region != region }), with...)
	slices.SortFunc(pins, func(a, b Pin) int { return cmp.Compare(a.Region, b.Region) })
	if slices.Equal(pins, r.Pins) {
		return nil, false
	}
	r.Pins = pins
	from := was.From
	for _, x := range r.keptRanges(size) {
		if to := min(x.From, was.To); from < to {
			freed = append(freed, sourceMarkRange{from, to})
		}
		from = max(from, x.To)
	}
	return freed, true
}
