package shard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// The Advances of a consistent job have a stamped slot for each record. Those wait in their origin's inbox, which is a copy in the store that
// no stage reads, until a Step merges them into the origin's slots. So slots and inbox together are a function of the points.

// inboxCopy is the number of an origin's inbox among its copies.
const inboxCopy = math.MaxUint32

// Bounds of what one Step merges, or one call of Snapshot.Waiting passes on. They belong to the format.
const (
	maxMergedRecords = 8192
	maxMergedBytes   = 4 << 20
)

// inboxBlock bounds the memory that the records of an inboxPage share.
const inboxBlock = 64 << 10

func (g *Generation) inbox(origin crdt.RegionID) keyspace.Copy {
	return keyspace.Copy{Generation: g.ID, Origin: origin, Number: inboxCopy}
}

// takeStamped parks the single records of an Advance, and returns it with the cells that are merged at once: those with a record.BulkStamp.
// Nothing tells their records apart, so the edited generation shows no cut that lacks any.
func (a *applier) takeStamped(g *Generation, c *Advance) *Advance {
	if !slices.ContainsFunc(c.Deltas, isBulk) {
		return a.park(g, c)
	}
	single, bulk, stamps := *c, make([]crdt.Delta, 0, len(c.Deltas)), map[record.Stamp]bool{}
	single.Deltas = nil
	for _, d := range c.Deltas {
		slot, stamp, _ := record.CutStamp(d.Slot) // it was validated
		if _, ok := stamp.Bulk(); ok {
			bulk, stamps[stamp] = append(bulk, crdt.Delta{Slot: slot, Cell: d.Cell}), true
		} else {
			single.Deltas = append(single.Deltas, d)
		}
	}
	merged := *a.park(g, &single)
	next := g.steps
	for stamp := range stamps { // Max does not depend on their order
		next.needs = next.needs.Max(a.cutWith(g, stamp, c))
	}
	a.setSteps(g, next)
	a.freeRetired(g)
	deltas, err := inherit.InOrder(bulk)
	if err != nil {
		a.Fail(fmt.Errorf("merge the records of a backlog: %w", err))
	}
	merged.Deltas = deltas
	return &merged
}

func isBulk(d crdt.Delta) bool {
	_, stamp, _ := record.CutStamp(d.Slot)
	_, ok := stamp.Bulk()
	return ok
}

// cutWith returns the least cut that is sure to have the records of an Advance which share a record.BulkStamp.
func (a *applier) cutWith(g *Generation, stamp record.Stamp, c *Advance) cut.Cut {
	source, time := stamp.Source(c.Origin, g.Plan.Sources()[stamp.Input].Topic), stamp.Time
	end, _ := stamp.Bulk()
	if x, ok := lists.Find(c.Ranges, func(x crdt.Range) bool { return x.Source == source }); ok {
		end, time = min(end, x.To.Offset), min(time, g.newestAt(source, x.To))
	}
	least := cut.Cut{Offsets: catalog.Offsets{{Log: catalog.LogOf(source), Offset: end}}, Times: cut.Times{{Origin: c.Origin, At: time}}}
	if g.Plan.Sources()[stamp.Input].ByCommit {
		return least
	}
	return a.st.withCommitTime(g, least, c.Origin, crdt.MinTime)
}

// park puts the deltas of an Advance into the inbox of an edited generation, and returns the Advance without them.
func (a *applier) park(g *Generation, c *Advance) *Advance {
	if len(c.Deltas) == 0 {
		return c
	}
	a.Adds = append(a.Adds, Add{g.ID, c.Origin, inboxCopy, c.Deltas, false})
	next, first := g.steps, c.Deltas[0].Slot.Time
	if oldest, has := next.oldest.Find(c.Origin); !has || first < oldest {
		next.oldest = next.oldest.With(c.Origin, first)
		a.setSteps(g, next)
	}
	if w := &next.walk; w.next != nil && w.origin == c.Origin && first < w.left { // the walk may have passed that place
		w.left = first
		a.setSteps(g, next)
	}
	bare := *c
	bare.Deltas = nil
	return &bare
}

// unpark deletes some sorted entries of an inbox, which has no others before a time. Whole times go as a range, so the store mostly drops
// them from its memtables and never writes them.
func (a *applier) unpark(g *Generation, origin crdt.RegionID, entries []crdt.Delta, remaining int64) {
	whole := sort.Search(len(entries), func(i int) bool { return entries[i].Slot.Time >= remaining })
	if whole > 0 && a.st.Format >= format.Newest { // the previous release deletes each entry
		a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: origin, Copy: inboxCopy, UpTo: entries[whole-1].Slot.Time})
		entries = entries[whole:]
	}
	if len(entries) > 0 {
		a.Replaces = append(a.Replaces, Replace{Generation: g.ID, Origin: origin, Copy: inboxCopy, Deltas: entries})
	}
}

// unstamped returns the deltas that some stamped ones stand for, in the same order. It fails if one has no stamp of the job.
func (g *Generation) unstamped(stamped []crdt.Delta) ([]crdt.Delta, error) {
	deltas := make([]crdt.Delta, len(stamped))
	for i, d := range stamped {
		slot, stamp, ok := record.CutStamp(d.Slot)
		if !ok || int(stamp.Input) >= len(g.Plan.Sources()) || len(d.Slot.Key) > keyspace.MaxUserKey || stamp.Time == crdt.MaxTime {
			return nil, fmt.Errorf("state update %d of a consistent job does not name its record; this is an internal error in the node that sent the batch", i)
		}
		deltas[i] = crdt.Delta{Slot: slot, Cell: d.Cell}
	}
	return deltas, nil
}

// againstHorizon returns an Advance for the comparison with the horizon: without stamps, and in the order of its slots' times.
func (g *Generation) againstHorizon(c *Advance) *Advance {
	if !g.Plan.Consistent {
		return c
	}
	plain := *c
	plain.Deltas = nil
	if g.Horizon != crdt.MinTime || g.Plan.Freezes() {
		plain.Deltas, _ = g.unstamped(c.Deltas) // it was validated
		slices.SortFunc(plain.Deltas, func(a, b crdt.Delta) int { return cmp.Compare(a.Slot.Time, b.Slot.Time) })
	}
	return &plain
}

// inboxPage is what one walk over an inbox has found of a cut.
type inboxPage struct {
	entries []crdt.Delta // without cells: they delete what is merged
	deltas  []crdt.Delta // in slot order
	left    int64        // the time of the oldest record that it has passed or not reached; crdt.MaxTime if there is none
	next    *crdt.Slot   // nil, or where to go on
}

// readInbox returns the records of a cut that an origin's inbox has from a slot on, up to the bounds.
func (g *Generation) readInbox(view *keyspace.View, origin crdt.RegionID, from crdt.Slot, of cut.Cut) (page inboxPage, err error) {
	it, err := view.Iter(g.inbox(origin), from.Time, crdt.MaxTime)
	if err != nil {
		return page, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	page.left = crdt.MaxTime
	upTo, seen, size := of.Times.Of(origin), 0, 0
	var block []byte // that records share
	for ok := it.SeekGE(from); ok; ok = it.Next() {
		stamped := it.Slot()
		if stamped.Time > upTo {
			page.left = min(page.left, stamped.Time)
			break
		}
		if seen++; seen > maxMergedRecords || size >= maxMergedBytes {
			page.next = &crdt.Slot{Time: stamped.Time, Class: stamped.Class, Key: bytes.Clone(stamped.Key)}
			break
		}
		slot, stamp, _ := record.CutStamp(stamped) // its Advance was validated
		if in := &g.Plan.Sources()[stamp.Input]; !of.Takes(in, stamp.Source(origin, in.Topic), stamp.Offset, stamp.Time) {
			page.left = min(page.left, stamped.Time)
			continue
		}
		if n := len(page.entries); n == cap(page.entries) { // append takes smaller steps, and copies more
			page.entries, page.deltas = slices.Grow(page.entries, n), slices.Grow(page.deltas, n)
		}
		cell := it.Cell()
		if need := len(stamped.Key) + len(cell); need > cap(block)-len(block) {
			block = make([]byte, 0, need+min(size, inboxBlock))
		}
		start, end := len(block), len(stamped.Key)
		block = append(append(block, stamped.Key...), cell...)
		kept := slices.Clip(block[start:])
		stamped.Key, slot.Key = kept[:end:end], slices.Clip(kept[:len(slot.Key)])
		page.entries = append(page.entries, crdt.Delta{Slot: stamped})
		page.deltas = append(page.deltas, crdt.Delta{Slot: slot, Cell: kept[end:]})
		size += len(kept)
	}
	page.deltas, err = inherit.InOrder(page.deltas)
	return page, err
}

// Waiting calls each with the cells that wait in an origin's inbox, a bounded list at a time, until it returns false. Each list is in
// slot order. Whoever copies or compares an origin's slots must add these.
func (s *Snapshot) Waiting(g *Generation, origin crdt.RegionID, each func([]crdt.Delta) bool) error {
	oldest, has := g.steps.oldest.Find(origin)
	if !has {
		return nil
	}
	all := cut.Cut{Offsets: catalog.OffsetsOf(g.OriginPoints(origin)), Times: cut.Times{{Origin: origin, At: crdt.MaxTime}}}
	for from := (&crdt.Slot{Time: oldest}); from != nil; {
		page, err := g.readInbox(s.view, origin, *from, all)
		if err != nil {
			return fmt.Errorf("read the records that wait for a cut: %w", err)
		}
		if !each(page.deltas) {
			break
		}
		from = page.next
	}
	return nil
}

// ReadMemory returns what the reads of the node share, or nil.
func (s *Snapshot) ReadMemory() budget.Memory { return s.memory }

// dropInbox empties the inbox of an origin whose slots are replaced or discarded.
func (a *applier) dropInbox(g *Generation, origin crdt.RegionID) {
	if _, has := g.steps.oldest.Find(origin); !has {
		return
	}
	a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: origin, Copy: inboxCopy, UpTo: crdt.MaxTime})
	next := g.steps
	next.oldest = next.oldest.Without(origin)
	a.setSteps(g, next)
}
