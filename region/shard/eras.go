package shard

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A command stores all marks that it moves sources to in one row. An origin's rows are grouped in eras, which are kept
// and pinned whole. An era's first row has the marks of all sources. Era 0 stands for the marks in rings (ringmarks.go).

const (
	// KindPinEras is the kind of PinEras.
	KindPinEras Kind = 155

	// keptEras is how many of an origin's latest eras are kept, and the most that one Pin holds.
	keptEras = 32
	// maxEraSourceMarks bounds an era, however many sources its origin has. The latest eras then take about 100 MB.
	maxEraSourceMarks = 1 << 17
)

// KeptEras returns how many of an origin's latest eras are kept.
func (c *Config) KeptEras() uint64 { return min(keptEras, c.KeptSourceMarks()) }

// eraSourceMarks returns how many marks fill an era of an origin with that many sources.
func (c *Config) eraSourceMarks(sources int) uint64 {
	return min(uint64(sources)*c.KeptSourceMarks()/c.KeptEras(), maxEraSourceMarks)
}

// Eras returns the eras of an origin.
func (g *Generation) Eras(region crdt.RegionID) Ring {
	if origin := g.origins[region]; origin != nil {
		return origin.eras
	}
	return Ring{}
}

func erasPrefix(id crdt.GenerationID, region crdt.RegionID) []byte {
	return wire.AppendBytes(name(nameEra, id[:]), region)
}

// eraKey is the key of an era's first row, and the prefix of the others.
func eraKey(id crdt.GenerationID, region crdt.RegionID, era uint64) []byte {
	return binary.BigEndian.AppendUint64(erasPrefix(id, region), era)
}

// sourceMarkRow collects marks. Each follows a 0 and its source, or its partition plus 1 if the source before differs in nothing else.
type sourceMarkRow struct {
	bytes []byte
	marks uint64
	last  crdt.Source
}

func (w *sourceMarkRow) add(s crdt.Source, m crdt.Mark) {
	w.last.Partition = s.Partition
	if w.marks > 0 && w.last == s {
		w.bytes = appendUvarint(w.bytes, uint64(s.Partition)+1)
	} else {
		w.bytes, w.last = crdt.AppendSource(append(w.bytes, 0), s), s
	}
	w.bytes = catalog.AppendSourceMark(w.bytes, m)
	w.marks++
}

// readSourceMarkRow calls each with the marks of a row.
func readSourceMarkRow(row []byte, each func(crdt.Source, crdt.Mark)) error {
	var s crdt.Source
	r := readerOf(row)
	for len(r.B) > 0 {
		if n := r.UvarintTo(1 << 31); n == 0 {
			s = r.Source()
		} else {
			s.Partition = int32(n - 1)
			if s.Topic == "" {
				r.Fail("a partition of no topic")
			}
		}
		if m := r.Mark(); r.Err == nil {
			each(s, m)
		}
	}
	if r.Err != nil {
		return fmt.Errorf("%w: decode a record of partition offsets and hashes: %w", catalog.ErrState, r.Err)
	}
	return nil
}

// storeMoved stores the marks that the command has moved an origin's sources to: as a row of the latest era, or by beginning the next.
func (a *applier) storeMoved(g *Generation, region crdt.RegionID, origin *originState) {
	moved := origin.moved
	origin.moved = sourceMarkRow{}
	if moved.marks == 0 {
		return
	}
	origin.inEra += moved.marks
	if origin.eras.Kept > 0 && origin.inEra < a.cfg.eraSourceMarks(origin.sources.count) {
		a.Set(binary.BigEndian.AppendUint64(eraKey(g.ID, region, origin.eras.Kept-1), origin.inEra), moved.bytes)
		return
	}
	var all sourceMarkRow
	for st := range origin.sources.all() {
		all.add(st.Source, st.Point.Mark())
	}
	origin.eras.Kept, origin.inEra = max(origin.eras.Kept, 1), 0
	a.Set(eraKey(g.ID, region, origin.eras.Kept), all.bytes)
	if n, over := origin.eras.add(a.cfg.KeptEras()); over {
		a.dropEras(g, region, sourceMarkRange{n, n + 1})
	}
}

func (a *applier) dropEras(g *Generation, region crdt.RegionID, eras sourceMarkRange) {
	a.Clear(eraKey(g.ID, region, eras.From), eraKey(g.ID, region, eras.To))
	if eras.From == 0 {
		a.dropSourceMarks(g, region)
	}
}

// PinEras moves the pin that a region has on the eras of an origin, or removes it.
type PinEras struct {
	Generation     crdt.GenerationID
	Origin, Region crdt.RegionID
	Era            uint64
	Remove         bool
}

func (c *PinEras) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendBytes(append(b, c.Generation[:]...), c.Origin), c.Region)
	return wire.AppendBool(appendUvarint(b, c.Era), c.Remove)
}

func (c *PinEras) ReadBody(r *catalog.Reader) {
	c.Generation, c.Origin, c.Region, c.Era, c.Remove = r.Take16(), r.Region(), r.Region(), r.Uvarint(), r.Bool()
}

func (a *applier) pinEras(c *PinEras) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	a.end(Duplicate, "")
	eras, size := g.Eras(c.Origin), a.cfg.KeptEras()
	if eras.Kept == 0 {
		return
	}
	var with []Pin
	if !c.Remove {
		with = append(with, eras.pinAround(c.Region, c.Era, size))
	}
	freed, changed := eras.repin(c.Region, size, with...)
	if !changed {
		return
	}
	g = a.edit(g.ID)
	a.origin(g, c.Origin).eras = eras
	for _, x := range freed {
		a.dropEras(g, c.Origin, x)
	}
	a.end(Applied, "")
}

// keptEras lists the eras of an origin that are kept, the latest first. Before the first era there is only era 0.
func (s *Snapshot) keptEras(g *Generation, region crdt.RegionID) (list []uint64) {
	eras := g.Eras(region)
	for _, x := range eras.keptRanges(s.cfg.KeptEras()) {
		for n := x.From; n < min(x.To, max(eras.Kept, 1)); n++ {
			list = append(list, n)
		}
	}
	slices.Reverse(list)
	return list
}

// beginning returns the marks at which a kept era began, other than era 0.
func (s *Snapshot) beginning(id crdt.GenerationID, region crdt.RegionID, era uint64) (map[crdt.Source]crdt.Mark, error) {
	row, found, err := s.view.Get(eraKey(id, region, era))
	if err == nil && !found {
		err = fmt.Errorf("%w: the saved offsets of the partitions of region %[3]s are missing (metadata record %[2]d). To replace a damaged replica, use `watershed shard rebuild`", catalog.ErrState, era, region)
	}
	marks := map[crdt.Source]crdt.Mark{}
	return marks, cmp.Or(err, readSourceMarkRow(row, func(s crdt.Source, m crdt.Mark) { marks[s] = m }))
}

// EraOf returns the latest kept era of an origin that began at or below all these points, or else the earliest that is kept.
func (s *Snapshot) EraOf(g *Generation, region crdt.RegionID, points crdt.Frontier) (uint64, error) {
	eras := s.keptEras(g, region)
	for _, era := range eras[:len(eras)-1] {
		began, err := s.beginning(g.ID, region, era)
		reached := true
		for source, m := range began {
			p, known := points[source]
			reached = reached && known && p.Offset >= m.Offset
		}
		if reached || err != nil {
			return era, err
		}
	}
	return eras[len(eras)-1], nil
}

// Near is where an offset lies among the marks that are kept of a source.
type Near struct {
	// Before is the greatest mark at or below the offset that the shard has passed; nil if that one is forgotten.
	Before *crdt.Mark
	// After is the least kept mark above the offset; nil if the shard has not passed the offset.
	After *crdt.Mark
}

// Near finds the offsets of points among the kept marks of an origin. It finds nothing for an unknown source. It reads each era
// at most once, so callers ask for all their points together.
func (s *Snapshot) Near(g *Generation, region crdt.RegionID, points crdt.Frontier) (map[crdt.Source]Near, error) {
	found, open := map[crdt.Source]Near{}, maps.Clone(points)
	eras := s.keptEras(g, region)
	for i := 0; i < len(eras) && len(open) > 0; i++ {
		within, err := s.nearIn(g, region, eras[i], open)
		if err != nil {
			return nil, err
		}
		for source, near := range within {
			if near.After == nil && i > 0 { // the next mark that is kept begins a later era
				near.After = found[source].After
				forgotten := eras[i-1] > eras[i]+1
				if forgotten && near.Before != nil && near.Before.Offset < open[source].Offset {
					near.Before = nil
				}
			}
			if found[source] = near.Near; !near.earlier {
				delete(open, source)
			}
		}
	}
	return found, nil
}

// nearInEra is where an offset lies among the marks of one era.
type nearInEra struct {
	Near
	earlier bool // the era began above the offset
}

// nearIn looks for offsets in one era. It reads the era's rows only if it began at or below one of them.
func (s *Snapshot) nearIn(g *Generation, region crdt.RegionID, era uint64, points crdt.Frontier) (map[crdt.Source]*nearInEra, error) {
	within := make(map[crdt.Source]*nearInEra, len(points))
	if era == 0 {
		for source, p := range points {
			near, err := s.nearInRing(g, source, p.Offset)
			if err != nil {
				return nil, err
			}
			within[source] = &nearInEra{Near: near}
		}
		return within, nil
	}
	began, err := s.beginning(g.ID, region, era)
	searched := map[crdt.Source]int64{}
	for source, p := range points {
		near := &nearInEra{}
		if m, ok := began[source]; ok && m.Offset > p.Offset {
			near.After, near.earlier = &m, true
		} else {
			searched[source] = p.Offset
		}
		within[source] = near
	}
	if err != nil || len(searched) == 0 {
		return within, err
	}
	from, to := keyspace.PrefixRange(eraKey(g.ID, region, era))
	failed := s.view.Scan(from, to, func(_, row []byte) bool {
		err = readSourceMarkRow(row, func(source crdt.Source, m crdt.Mark) {
			switch offset, wanted := searched[source]; {
			case !wanted:
			case m.Offset <= offset:
				within[source].Before = new(m)
			default:
				within[source].After = new(m)
				delete(searched, source)
			}
		})
		return err == nil && len(searched) > 0
	})
	return within, cmp.Or(failed, err)
}
