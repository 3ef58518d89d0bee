package shard

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindRecall is the kind of Recall.
const KindRecall Kind = 152

// Recall brings back what this region has lost with the deletes that it dropped, and another region still has. The shard takes only
// what changes its own rows, so a Recall that comes late or twice does no harm. It stays in its region.
type Recall struct {
	Generation crdt.GenerationID
	// Points are the other region's. A shard that has not reached them can't tell what it has dropped from what is yet to come.
	Points  []crdt.SourcePoint
	Winners []Winner // in the order of their keys
}

// Winner is the version that counts of a row that several sources have written, and none after the horizon. Only in such a row can a
// dropped delete make a difference.
type Winner struct {
	Key    []byte
	Origin crdt.RegionID
	Class  uint16
	// As in record.Cell.
	Since, Time, Offset int64
	Source              []byte // nil unless it has a rows.Revision
}

// withSource is set in the encoded class of a Winner that has a Source.
const withSource = 1 << 16

func (w Winner) appendTo(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendBytes(b, w.Key), w.Origin)
	if w.Source == nil {
		b = appendUvarint(b, uint64(w.Class))
	} else {
		b = append(appendUvarint(b, uint64(w.Class)|withSource), w.Source...)
	}
	return appendVarint(appendVarint(appendVarint(b, w.Since), w.Time), w.Offset)
}

func (c *Recall) AppendBody(b []byte) []byte {
	return wire.AppendList(catalog.AppendSourcePoints(append(b, c.Generation[:]...), c.Points), c.Winners, Winner.appendTo)
}

func (c *Recall) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Points = r.SourcePoints()
	c.Winners = wire.List(&r.Reader, ExpireSlots, func() Winner {
		w := Winner{Key: r.Bytes(keyspace.MaxUserKey), Origin: r.Region()}
		class := r.UvarintTo(2*withSource - 1)
		if class&withSource != 0 {
			w.Source = crdt.AppendSource(nil, r.Source())
		}
		w.Class, w.Since, w.Time, w.Offset = uint16(class), r.Varint(), r.Varint(), r.Varint()
		return w
	}, func(a, b Winner) int { return bytes.Compare(a.Key, b.Key) })
}

// Sum returns a digest of the Winners.
func (c *Recall) Sum() uint64 { return xxh3.Hash(wire.AppendList(nil, c.Winners, Winner.appendTo)) }

// MayHaveDropped reports whether the generation has a table, and a horizon at which deletes go.
func (g *Generation) MayHaveDropped() bool {
	return g.Plan.DropsDeletes() && g.Horizon != crdt.MinTime && slices.ContainsFunc(g.Plan.Sources(), func(in plan.Input) bool { return in.Table })
}

func versionSlot(key []byte) crdt.Slot { return crdt.Slot{Time: rows.VersionsTime, Key: key} }

// Winners reads the rows of a generation's tables from one key on, and before another unless that is empty: at most a number of them, up
// to ExpireSlots. It returns their Recall, and the key to go on from, which is empty at the end.
func (s *Snapshot) Winners(g *Generation, from, before []byte, most int) (c *Recall, next []byte, err error) {
	w, err := newExpiryWalk(s.view, g)
	if err != nil {
		return nil, nil, err
	}
	c = &Recall{Generation: g.ID, Points: g.SourcePoints()}
	w.seek(versionSlot(from))
	for read, size := 0, 0; ; read++ {
		slot := w.least()
		switch {
		case slot == nil || (len(before) > 0 && bytes.Compare(slot.Key, before) >= 0):
			return c, before, w.close()
		case read == most || size >= trimBytes:
			return c, slot.Key, w.close()
		}
		held := w.versions(*slot)
		if len(held) < 2 || lists.All(held, func(v heldVersion) bool { return rows.Deletes(&v.cell) }) {
			continue
		}
		if v := winnerOf(held); v.cell.Since <= g.Horizon {
			c.Winners = append(c.Winners, v.asWinner(slot.Key))
			size += len(slot.Key)
		}
	}
}

// heldVersion is one source's last version of a row.
type heldVersion struct {
	origin crdt.RegionID
	class  uint16
	cell   record.Cell
}

// versions passes a slot as take does. It returns nothing unless that is a row whose deletes are dropped.
func (w *expiryWalk) versions(slot crdt.Slot) (held []heldVersion) {
	drops := rows.DropsDeletes(w.g.Plan, slot)
	for i, c := range w.origins {
		for ; c.isAt(slot); c.next() {
			v := heldVersion{origin: w.regions[i], class: c.Slot().Class}
			if drops && v.cell.Read(bytes.Clone(c.Cell())) == nil {
				held = append(held, v)
			}
		}
	}
	return held
}

func winnerOf(held []heldVersion) heldVersion {
	return held[rows.Winner(lists.Map(held, func(v heldVersion) *record.Cell { return &v.cell })...)]
}

func (v heldVersion) asWinner(key []byte) Winner {
	w := Winner{Key: bytes.Clone(key), Origin: v.origin, Class: v.class, Since: v.cell.Since, Time: v.cell.Time, Offset: v.cell.Offset}
	if rows.HasRevision(&v.cell) {
		w.Source = v.cell.Source
	}
	return w
}

// lackedBy returns what a row's versions lack of the winner, as a cell to add to its slot.
func (w Winner) lackedBy(held []heldVersion, horizon int64) (cell record.Cell, ok bool) {
	if len(held) == 0 || w.Since > horizon {
		return cell, false
	}
	if own, found := lists.Find(held, func(v heldVersion) bool { return v.origin == w.Origin && v.class == w.Class }); found {
		// A version holds from the time of a delete before it in its log, also where that was dropped in between.
		cell = own.cell
		cell.Copies = 1
		ok = own.cell.Since < w.Since
	} else {
		cell = rows.VersionCell(^w.Time, ^w.Offset>>1, true, nil)
		ok = cell.IsVersion() && cell.Offset == w.Offset // the winner is that delete
		if w.Source != nil {
			cell.Source = w.Source
		}
	}
	cell.Since = w.Since
	best := winnerOf(held)
	return cell, ok && rows.Winner(&best.cell, &cell) == 1
}

// lacked returns what a Recall adds to each origin.
func lacked(view *keyspace.View, g *Generation, c *Recall) (map[crdt.RegionID][]crdt.Delta, error) {
	w, err := newExpiryWalk(view, g)
	if err != nil {
		return nil, err
	}
	adds := map[crdt.RegionID][]crdt.Delta{}
	for _, winner := range c.Winners {
		slot := versionSlot(winner.Key)
		w.seek(slot)
		if cell, ok := winner.lackedBy(w.versions(slot), g.Horizon); ok && g.Declared(winner.Origin) {
			stage, _ := g.Plan.CutPrefix(slot.Key)
			slot.Class = winner.Class
			adds[winner.Origin] = append(adds[winner.Origin], crdt.Delta{Slot: slot, Cell: cell.AppendTo(nil, stage.Schema())})
		}
	}
	return adds, w.close()
}

// Lacks reports whether a Recall would change anything.
func (s *Snapshot) Lacks(g *Generation, c *Recall) (bool, error) {
	adds, err := lacked(s.view, g, c)
	return len(adds) > 0, err
}

// ReachedBy reports whether a generation is at or beyond the Points, as far as their offsets tell.
func (c *Recall) ReachedBy(g *Generation) bool {
	return lists.All(c.Points, func(p crdt.SourcePoint) bool {
		own, known := g.Point(p.Source)
		return known && atOrBelow(p.Point, own)
	})
}

func (a *applier) recall(c *Recall) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	if !c.ReachedBy(g) {
		a.end(Refused, "the shard is behind the region that it comes from")
		return
	}
	a.end(Duplicate, "")
	var adds map[crdt.RegionID][]crdt.Delta
	view, err := a.View()
	if err == nil {
		adds, err = lacked(view, g, c)
	}
	if err != nil {
		a.Fail(fmt.Errorf("find the deletes to apply from another region: %w", err))
		return
	}
	if len(adds) == 0 {
		return
	}
	g = a.edit(g.ID)
	a.end(Applied, "")
	for _, origin := range g.Origins() {
		if deltas := adds[origin]; deltas != nil {
			a.Adds = append(a.Adds, Add{g.ID, origin, g.Copy(origin), deltas, rows.CountsInParts(g.Plan)})
			a.change.Added = append(a.change.Added, deltas...)
		}
	}
	slices.SortFunc(a.change.Added, func(x, y crdt.Delta) int { return crdt.CompareSlots(x.Slot, y.Slot) })
	a.touchTopics(g, a.change.Added)
}
