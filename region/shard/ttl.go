package shard

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindExpire is the kind of Expire.
const KindExpire Kind = 151

// ExpireSlots is the most slots that one Expire names, and that NextExpire reads of each origin.
const ExpireSlots = 1 << 12

// Expire deletes slots that the horizon has passed (rows.Expired), in all origins at once. Sinks and later stages learn of that as of any
// change. The shard checks each slot itself, so an Expire that comes late or twice does no harm. It stays in its region.
type Expire struct {
	Generation crdt.GenerationID
	Slots      []crdt.Slot // in order. Each stands for all its classes
}

func (c *Expire) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, c.Generation[:]...), c.Slots, func(s crdt.Slot, b []byte) []byte {
		return wire.AppendBytes(appendVarint(b, s.Time), s.Key)
	})
}

func (c *Expire) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Slots = wire.List(&r.Reader, ExpireSlots, func() crdt.Slot {
		return crdt.Slot{Time: r.Varint(), Key: r.Bytes(keyspace.MaxUserKey)}
	}, crdt.CompareSlots)
}

func (a *applier) expire(c *Expire) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	a.end(Duplicate, "")
	if !g.Plan.Expires() {
		return
	}
	gone, deleteTimes, err := a.deleteExpired(g, c.Slots)
	if err != nil {
		a.Fail(fmt.Errorf("find the expired state entries: %w", err))
		return
	}
	if len(gone) == 0 {
		return
	}
	g = a.edit(g.ID)
	a.end(Applied, "")
	a.noteDropped(g, deleteTimes)
	// No row changes with a table's delete, or with an event that is hidden.
	events := g.visible(slices.DeleteFunc(gone, func(d crdt.Delta) bool { return rows.DropsDeletes(g.Plan, d.Slot) }))
	a.touchTopics(g, events)
	a.change.Added = events
}

// deleteExpired deletes those of some slots that have expired, and returns them, and the times of the deletes among them.
func (a *applier) deleteExpired(g *Generation, slots []crdt.Slot) (gone []crdt.Delta, deleteTimes []int64, err error) {
	view, err := a.View()
	if err != nil {
		return nil, nil, err
	}
	w, err := newExpiryWalk(view, g)
	if err != nil {
		return nil, nil, err
	}
	deletes := lists.Map(g.Origins(), func(origin crdt.RegionID) Replace {
		return Replace{Generation: g.ID, Origin: origin, Copy: g.Copy(origin)}
	})
	for _, slot := range slots {
		w.seek(slot)
		if !w.take(slot) {
			continue
		}
		for _, held := range w.taken {
			slot.Class = held.class
			deletes[held.origin].Deltas = append(deletes[held.origin].Deltas, crdt.Delta{Slot: slot})
		}
		gone = append(gone, crdt.Delta{Slot: slot})
		deleteTimes = append(deleteTimes, w.deleteTimes...)
	}
	a.Replaces = append(a.Replaces, slices.DeleteFunc(deletes, func(r Replace) bool { return r.Deltas == nil })...)
	a.Purges = true
	return gone, deleteTimes, w.close()
}

// NextExpire reads a stretch of a generation's slots, from one on. It returns the Expire for them, which may name none, and the slot
// to go on from, nil at the end.
func (s *Snapshot) NextExpire(g *Generation, from crdt.Slot, sparing *Sparing) (c *Expire, next *crdt.Slot, err error) {
	w, err := newExpiryWalk(s.view, g)
	if err != nil {
		return nil, nil, err
	}
	c = &Expire{Generation: g.ID}
	w.seek(from)
	next = w.least()
	for read, size := 0, 0; next != nil && read < ExpireSlots && size < trimBytes; read++ {
		if w.take(*next) && !slices.ContainsFunc(w.deleteTimes, sparing.spares) {
			c.Slots = append(c.Slots, crdt.Slot{Time: next.Time, Key: bytes.Clone(next.Key)})
			size += len(next.Key)
		}
		next = w.least()
	}
	return c, next, w.close()
}

// expiryWalk goes forwards over the slots of all origins.
type expiryWalk struct {
	g       *Generation
	regions []crdt.RegionID
	origins []*cellCursor // one for each of them
	begun   bool
	slot    crdt.Slot // see least
	taken   []heldSlot
	// deleteTimes are those of the taken slot, if it has expired and is of a table.
	deleteTimes []int64
}

type heldSlot struct {
	origin int
	class  uint16
}

func newExpiryWalk(view *keyspace.View, g *Generation) (*expiryWalk, error) {
	w := &expiryWalk{g: g, regions: g.Origins()}
	for _, origin := range w.regions {
		it, err := view.Iter(g.Current(origin), crdt.MinTime, crdt.MaxTime)
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		w.origins = append(w.origins, &cellCursor{Iter: it})
	}
	return w, nil
}

func (w *expiryWalk) seek(to crdt.Slot) {
	for _, c := range w.origins {
		if !w.begun || (!c.ended && crdt.CompareSlots(c.Slot(), to) < 0) {
			c.ended = !c.SeekGE(to)
		}
	}
	w.begun = true
}

// least returns the next slot without its class, or nil. It is valid until the next call.
func (w *expiryWalk) least() (slot *crdt.Slot) {
	for _, c := range w.origins {
		if !c.ended && (slot == nil || crdt.CompareSlots(c.Slot(), *slot) < 0) {
			w.slot = crdt.Slot{Time: c.Slot().Time, Key: append(w.slot.Key[:0], c.Slot().Key...)}
			slot = &w.slot
		}
	}
	return slot
}

// take passes a slot in all origins and classes, and reports whether it has expired in all that hold it. So a delete stays while it
// hides another source's version.
func (w *expiryWalk) take(slot crdt.Slot) bool {
	expired := true
	w.taken = w.taken[:0]
	w.deleteTimes = w.deleteTimes[:0]
	for i, c := range w.origins {
		for ; c.isAt(slot); c.next() {
			expired = expired && rows.Expired(w.g.Plan, w.g.Horizon, slot, c.Cell())
			w.taken = append(w.taken, heldSlot{i, c.Slot().Class})
			var version record.Cell
			if expired && rows.DropsDeletes(w.g.Plan, slot) && version.Read(c.Cell()) == nil {
				w.deleteTimes = append(w.deleteTimes, version.Since)
			}
		}
	}
	return expired && len(w.taken) > 0
}

// isAt reports whether the cursor stands at any class of a slot.
func (c *cellCursor) isAt(slot crdt.Slot) bool {
	return !c.ended && c.Slot().Time == slot.Time && bytes.Equal(c.Slot().Key, slot.Key)
}

func (w *expiryWalk) close() (err error) {
	for _, c := range w.origins {
		err = errors.Join(err, c.Err(), c.Close())
	}
	return err
}

// passed reports whether the horizon has passed what a topic gives to a slot.
func (g *Generation) passed(d crdt.Delta) bool { return rows.ExpiryOf(g.Plan, d.Slot) <= g.Horizon }

// expiryFloor is Floor for a job that Expires. Unless it Freezes, it waits for no sink and no feeder: they keep track of what goes.
func (s *Snapshot) expiryFloor(g *Generation) int64 {
	if s.Stopped(g) {
		return g.Horizon
	}
	if g.Plan.ExpiresByClock() {
		return g.clockFloor(s.Members(s.cfg))
	}
	base := floorBase(s.Members(s.cfg), g.First(), s.Unreachable, crdt.MaxTime)
	if g.Plan.Freezes() {
		for _, stage := range g.Plan.TopicStages() {
			base = min(base, s.delivered(g.Stage(stage.Number)))
		}
	}
	floor := g.Plan.ExpiredAt(base, g.Points())
	timedByLog := func(in plan.Input) bool { return !in.Table || in.Clock || plan.TimedByLog(&in) }
	if !g.Plan.ForgetsDeletes || !lists.All(g.Plan.Sources(), timedByLog) || base == crdt.MaxTime {
		return floor
	}
	// The retention is for idle sources, and for old times in a column. What every log has passed need not wait for it.
	passed := floorBase(s.Members(s.cfg), g.First(), s.Members(s.cfg), crdt.MaxTime)
	return max(floor, saturatingSub(passed, 1))
}
