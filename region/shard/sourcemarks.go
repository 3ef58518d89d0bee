package shard

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// The source marks (crdt.Mark) that a source has stood at prove that another region's lower point lies on the same history.
// Before format.Eras each source has a Ring of its own, and each mark a row.

const (
	// KeptSourceMarks is how many of a source's latest marks are kept, and the most that one Pin holds.
	KeptSourceMarks = 1 << 16
)

// KeptSourceMarks returns how many of a source's latest marks are kept.
func (c *Config) KeptSourceMarks() uint64 { return cmp.Or(c.Marks, KeptSourceMarks) }

// keepSourceMark notes a source's next mark. Before format.Eras it writes it, and deletes the one that the source's ring lets go.
func (a *applier) keepSourceMark(g *Generation, st *SourceState, m crdt.Mark) {
	if a.st.Format >= format.Eras {
		a.origin(g, st.Source.Region).moved.add(st.Source, m)
		return
	}
	a.Set(keptKey(g.ID, st.Source, st.Kept), registry.AppendSourceMark(nil, m))
	if n, over := st.add(a.cfg.KeptSourceMarks()); over {
		a.Set(keptKey(g.ID, st.Source, n), nil)
	}
}

// dropSourceMarks deletes the marks that an origin's sources have from before format.Eras.
func (a *applier) dropSourceMarks(g *Generation, region crdt.RegionID) {
	var inputs []uint16
	for _, st := range g.SourceStates(region) {
		if st.Kept == 0 {
			continue
		}
		st.Ring = Ring{}
		a.putSource(g, st)
		if !slices.Contains(inputs, st.Source.Input) { // a source's name begins with its input and region
			inputs = append(inputs, st.Source.Input)
			a.Clear(keyspace.PrefixRange(wire.AppendBytes(appendUvarint(name(nameMark, g.ID[:]), uint64(st.Source.Input)), region)))
		}
	}
}

// PinSourceMarks moves the pins that a region has on sources. Without sources, it removes all of the region's pins.
type PinSourceMarks struct {
	Generation crdt.GenerationID
	Region     crdt.RegionID
	Sources    []SourceMarkNumber // in source order
}

// SourceMarkNumber names a mark of a source.
type SourceMarkNumber struct {
	Source crdt.Source
	Number uint64
}

func (c *PinSourceMarks) AppendBody(b []byte) []byte {
	return wire.AppendList(wire.AppendBytes(append(b, c.Generation[:]...), c.Region), c.Sources, func(x SourceMarkNumber, b []byte) []byte {
		return appendUvarint(crdt.AppendSource(b, x.Source), x.Number)
	})
}

func (c *PinSourceMarks) ReadBody(r *registry.Reader) {
	c.Generation, c.Region = r.Take16(), r.Region()
	c.Sources = wire.List(&r.Reader, registry.MaxSources, func() SourceMarkNumber { return SourceMarkNumber{r.Source(), r.Uvarint()} },
		func(a, b SourceMarkNumber) int { return crdt.CompareSources(a.Source, b.Source) })
}

func (a *applier) pinSourceMarks(c *PinSourceMarks) {
	old := a.st.generations[c.Generation]
	if old == nil {
		a.unknown()
		return
	}
	a.end(Duplicate, "")
	for _, x := range c.Sources {
		if st, ok := old.SourceState(x.Source); ok {
			a.repin(old.ID, st, c.Region, st.pinAround(c.Region, x.Number, a.cfg.KeptSourceMarks()))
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

// repin replaces a region's pin on a source by another, or by none, and deletes the marks that nothing keeps any more.
func (a *applier) repin(id crdt.GenerationID, st SourceState, region crdt.RegionID, with ...Pin) {
	freed, changed := st.repin(region, a.cfg.KeptSourceMarks(), with...)
	if !changed {
		return
	}
	a.putSource(a.edit(id), st)
	for _, x := range freed {
		a.Clear(keptKey(id, st.Source, x.From), keptKey(id, st.Source, x.To))
	}
	a.end(Applied, "")
}

// NearSourceMarks finds an offset among the marks in a source's own ring. It also returns the number of Before, or else of After.
func (s *Snapshot) NearSourceMarks(g *Generation, source crdt.Source, offset int64) (near Near, number uint64, err error) {
	st, ok := g.SourceState(source)
	if !ok {
		return near, 0, nil
	}
	at := func(n uint64) *crdt.Mark {
		m, e := s.mark(g.ID, source, n)
		err = cmp.Or(err, e)
		return &m
	}
	for _, x := range st.keptRanges(s.cfg.KeptSourceMarks()) {
		end := min(x.To, st.Kept)
		above := x.From + uint64(sort.Search(int(end-x.From), func(i int) bool { return at(x.From+uint64(i)).Offset > offset }))
		number = above
		if above < end {
			near.After = at(above)
		}
		if above > x.From {
			// Behind the end of a range, the shard has passed marks that are forgotten.
			if m := at(above - 1); above < end || end == st.Kept || m.Offset == offset {
				near.Before, number = m, above-1
			}
		}
		if near.Before != nil || near.After != nil {
			break
		}
	}
	return near, number, err
}

// mark reads a mark that must be kept.
func (s *Snapshot) mark(id crdt.GenerationID, source crdt.Source, n uint64) (crdt.Mark, error) {
	value, found, err := s.view.Get(keptKey(id, source, n))
	if err != nil {
		return crdt.Mark{}, err
	}
	if !found {
		return crdt.Mark{}, fmt.Errorf("%w: a saved offset of partition %[3]v is missing (metadata record %[2]d). To replace a damaged replica, use `watershed shard rebuild`", registry.ErrState, n, source)
	}
	r := readerOf(value)
	m := r.Mark()
	return m, r.Done()
}
