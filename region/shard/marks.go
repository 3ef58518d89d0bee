package shard

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// The marks that a source has stood at prove that another region's lower point lies on the same history. They are numbered
// in order. A shard keeps the latest ones, and for each other region those around the point that the region last reported.

const (
	// KeptMarks is how many of a source's latest marks are kept, and the most that one Pin holds.
	KeptMarks = 1 << 16
	// PinFormat is the first format that has PinMarks.
	PinFormat = 7
	// maxPins bounds the pins of a source: one for each member number.
	maxPins = 1 << 16
)

// KeptMarks returns how many of a source's latest marks are kept.
func (c *Config) KeptMarks() uint64 { return cmp.Or(c.Marks, KeptMarks) }

// markRange is the marks numbered from From to below To.
type markRange struct{ From, To uint64 }

// Pin keeps the marks of a source that another region may stand at, however far the source moves on.
type Pin struct {
	Region crdt.RegionID
	At     uint64 // the number of the mark that it was set around
	markRange
}

func (p Pin) append(b []byte) []byte {
	return appendUvarint(appendUvarint(appendUvarint(wire.AppendBytes(b, p.Region), p.At), p.From), p.To)
}

func readPins(r *registry.Reader) []Pin {
	return wire.List(&r.Reader, maxPins, func() Pin { return Pin{r.Region(), r.Uvarint(), markRange{r.Uvarint(), r.Uvarint()}} },
		func(a, b Pin) int { return cmp.Compare(a.Region, b.Region) })
}

// Pin returns the pin that the source has for a region.
func (s *SourceState) Pin(region crdt.RegionID) (Pin, bool) {
	if i := slices.IndexFunc(s.Pins, func(p Pin) bool { return p.Region == region }); i >= 0 {
		return s.Pins[i], true
	}
	return Pin{}, false
}

// keptRanges lists the marks that are kept, in order and with gaps between the ranges. The last range includes all future marks.
func (s *SourceState) keptRanges(ring uint64) []markRange {
	all := []markRange{{s.Kept - min(s.Kept, ring), math.MaxUint64}}
	for _, p := range s.Pins {
		all = append(all, p.markRange)
	}
	slices.SortFunc(all, func(a, b markRange) int { return cmp.Compare(a.From, b.From) })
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

// keepMark writes a source's next mark, and deletes the one that is no longer among the latest, unless it is pinned.
func (a *applier) keepMark(g *Generation, st *SourceState, m crdt.Mark) {
	a.Set(keptKey(g.ID, st.Source, st.Kept), registry.AppendMark(nil, m))
	if ring := a.cfg.KeptMarks(); st.Kept >= ring {
		n := st.Kept - ring
		if !slices.ContainsFunc(st.Pins, func(p Pin) bool { return p.From <= n && n < p.To }) {
			a.Set(keptKey(g.ID, st.Source, n), nil)
		}
	}
	st.Kept++
}

// PinMarks moves the pins that a region has on sources. Without sources, it removes all of the region's pins.
type PinMarks struct {
	Generation crdt.GenerationID
	Region     crdt.RegionID
	Sources    []MarkNumber // in source order
}

// MarkNumber names a mark of a source.
type MarkNumber struct {
	Source crdt.Source
	Number uint64
}

func (c *PinMarks) AppendBody(b []byte) []byte {
	return wire.AppendList(wire.AppendBytes(append(b, c.Generation[:]...), c.Region), c.Sources, func(x MarkNumber, b []byte) []byte {
		return appendUvarint(crdt.AppendSource(b, x.Source), x.Number)
	})
}

func (c *PinMarks) ReadBody(r *registry.Reader) {
	c.Generation, c.Region = r.Take16(), r.Region()
	c.Sources = wire.List(&r.Reader, registry.MaxSources, func() MarkNumber { return MarkNumber{r.Source(), r.Uvarint()} },
		func(a, b MarkNumber) int { return crdt.CompareSources(a.Source, b.Source) })
}

func (a *applier) pinMarks(c *PinMarks) {
	old := a.st.generations[c.Generation]
	if old == nil {
		a.unknown()
		return
	}
	a.end(Duplicate, "")
	for _, x := range c.Sources {
		if st, ok := old.SourceState(x.Source); ok && !mutant.On("marks-unpinned") {
			a.repin(old.ID, st, c.Region, st.pinAround(c.Region, min(x.Number, st.Kept), a.cfg.KeptMarks()))
		}
	}
	if len(c.Sources) > 0 {
		return
	}
	for _, origin := range old.Origins() {
		for _, st := range old.SourceStates(origin) {
			a.repin(old.ID, st, c.Region)
		}
	}
}

// pinAround returns a pin with half a ring on either side of a mark, as far as those marks are kept. The region may have
// moved on since it reported, and it may come back from an older checkpoint.
func (s *SourceState) pinAround(region crdt.RegionID, n, ring uint64) Pin {
	ranges := s.keptRanges(ring)
	kept := ranges[slices.IndexFunc(ranges, func(x markRange) bool { return n < x.To })]
	n = max(n, kept.From)
	return Pin{region, n, markRange{max(kept.From, n-min(n, ring/2)), min(kept.To, n+ring/2)}}
}

// repin replaces a region's pin on a source by another, or by none, and deletes the marks that nothing keeps any more.
func (a *applier) repin(id crdt.GenerationID, st SourceState, region crdt.RegionID, with ...Pin) {
	was, _ := st.Pin(region)
	pins := append(lists.Filter(st.Pins, func(p Pin) bool { return p.Region != region }), with...)
	slices.SortFunc(pins, func(a, b Pin) int { return cmp.Compare(a.Region, b.Region) })
	if slices.Equal(pins, st.Pins) {
		return
	}
	st.Pins = pins
	a.putSource(a.edit(id), st)
	from := was.From
	for _, x := range st.keptRanges(a.cfg.KeptMarks()) {
		if to := min(x.From, was.To); from < to {
			a.Clear(keptKey(id, st.Source, from), keptKey(id, st.Source, to))
		}
		from = max(from, x.To)
	}
	a.end(Applied, "")
}

// Near is where an offset lies among the marks that are kept of a source.
type Near struct {
	// Before is the greatest mark at or below the offset that the shard has passed; nil if that one is forgotten.
	Before *crdt.Mark
	// After is the least kept mark above the offset; nil if the shard has not passed the offset.
	After *crdt.Mark
	// Number is that of Before, or else of After.
	Number uint64
}

// Near finds an offset among the kept marks of a source. It finds nothing for an unknown source.
func (s *Snapshot) Near(g *Generation, source crdt.Source, offset int64) (near Near, err error) {
	st, ok := g.SourceState(source)
	if !ok {
		return near, nil
	}
	at := func(n uint64) *crdt.Mark {
		m, e := s.mark(g.ID, source, n)
		err = cmp.Or(err, e)
		return &m
	}
	for _, x := range st.keptRanges(s.cfg.KeptMarks()) {
		end := min(x.To, st.Kept)
		above := x.From + uint64(sort.Search(int(end-x.From), func(i int) bool { return at(x.From+uint64(i)).Offset > offset }))
		near.Number = above
		if above < end {
			near.After = at(above)
		}
		if above > x.From {
			// Behind the end of a range, the shard has passed marks that are forgotten.
			if m := at(above - 1); above < end || end == st.Kept || m.Offset == offset {
				near.Before, near.Number = m, above-1
			}
		}
		if near.Before != nil || near.After != nil {
			break
		}
	}
	return near, err
}

// mark reads a mark that must be kept.
func (s *Snapshot) mark(id crdt.GenerationID, source crdt.Source, n uint64) (crdt.Mark, error) {
	value, found, err := s.view.Get(keptKey(id, source, n))
	if err != nil {
		return crdt.Mark{}, err
	}
	if !found {
		return crdt.Mark{}, fmt.Errorf("%w: mark %d of %v is missing", registry.ErrState, n, source)
	}
	r := readerOf(value)
	m := r.Mark()
	return m, r.Done()
}
