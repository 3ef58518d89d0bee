package shard

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// The source marks (crdt.Mark) that a source has stood at prove that another region's lower point lies on the same history.
// They are stored in eras. A source may also have a Ring of its own, with a row for each mark. Those count as era 0: nothing is added
// to them, and they go with that era.

const (
	// KeptSourceMarks is how many of a source's latest marks are kept, and the most that one Pin holds.
	KeptSourceMarks = 1 << 16
)

// KeptSourceMarks returns how many of a source's latest marks are kept.
func (c *Config) KeptSourceMarks() uint64 { return cmp.Or(c.Marks, KeptSourceMarks) }

// dropSourceMarks deletes the marks that an origin's sources have in their own rings.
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

// nearInRing finds an offset among the marks in a source's own ring.
func (s *Snapshot) nearInRing(g *Generation, source crdt.Source, offset int64) (near Near, err error) {
	st, ok := g.SourceState(source)
	if !ok {
		return near, nil
	}
	at := func(n uint64) *crdt.Mark {
		m, e := s.mark(g.ID, source, n)
		err = cmp.Or(err, e)
		return &m
	}
	for _, x := range st.keptRanges(s.cfg.KeptSourceMarks()) {
		end := min(x.To, st.Kept)
		above := x.From + uint64(sort.Search(int(end-x.From), func(i int) bool { return at(x.From+uint64(i)).Offset > offset }))
		if above < end {
			near.After = at(above)
		}
		if above > x.From {
			// Behind the end of a range, the shard has passed marks that are forgotten.
			if m := at(above - 1); above < end || end == st.Kept || m.Offset == offset {
				near.Before = m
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
		return crdt.Mark{}, fmt.Errorf("%w: a saved offset of partition %[3]v is missing (metadata record %[2]d). To replace a damaged replica, use `watershed shard rebuild`", catalog.ErrState, n, source)
	}
	r := readerOf(value)
	m := r.Mark()
	return m, r.Done()
}
