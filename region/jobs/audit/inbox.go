package audit

import (
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// maxWaiting bounds the bytes of an inbox that an audit merges in memory. So does half of the node's memory for reads.
const maxWaiting = 128 << 20

// deltaBytes is about what a waiting record takes beside its key and its cell: its stamp, and its place in a growing list. That is most of it.
const deltaBytes = 160

var errLongInbox = status.Error(codes.Unavailable, "too many records of the consistent job wait for a cut: run the audit again when `watershed explain` shows that it has caught up")

// withInbox returns a cursor over an origin's slots as they will be when its inbox is merged. Only that is equal wherever the points are.
// The inbox counts towards memory until release is called, also after a failure.
func withInbox(snap *shard.Snapshot, g *shard.Generation, origin crdt.RegionID, stored rows.Cursor) (_ rows.Cursor, release func(), _ error) {
	var waiting []crdt.Delta
	room := newInboxRoom(snap.ReadMemory())
	fits := true
	err := snap.Waiting(g, origin, func(deltas []crdt.Delta) bool {
		if fits = room.take(deltas); fits {
			waiting = append(waiting, deltas...)
		}
		return fits
	})
	switch {
	case err != nil:
		return nil, room.Release, err
	case !fits:
		return nil, room.Release, errLongInbox
	case len(waiting) == 0:
		return stored, room.Release, nil
	}
	waiting, err = inherit.InOrder(waiting)
	return &overlay{stored: stored, waiting: waiting}, room.Release, err
}

// inboxRoom is the memory of one inbox.
type inboxRoom struct {
	budget.Reservation
	most int64
}

func newInboxRoom(memory budget.Memory) *inboxRoom {
	r := &inboxRoom{Reservation: budget.In(memory), most: maxWaiting}
	if memory != nil {
		r.most = min(r.most, memory.Most()/2)
	}
	return r
}

// take reports whether there is room for further records.
func (r *inboxRoom) take(deltas []crdt.Delta) bool {
	size := 0
	for _, d := range deltas {
		size += deltaBytes + len(d.Slot.Key) + len(d.Cell)
	}
	return r.Bytes()+int64(size) <= r.most && r.Grow(size)
}

// overlay merges some cells into those of a cursor.
type overlay struct {
	stored  rows.Cursor
	waiting []crdt.Delta // in slot order
	next    int          // the first of them at or after the current slot

	began, hasStored    bool
	ofStored, ofWaiting bool // have the current slot
	merged              []byte
	err                 error
}

func (o *overlay) SeekGE(s crdt.Slot) bool {
	o.began, o.hasStored = true, o.stored.SeekGE(s)
	o.next, _ = slices.BinarySearchFunc(o.waiting, s, func(d crdt.Delta, s crdt.Slot) int { return crdt.CompareSlots(d.Slot, s) })
	return o.settle()
}

func (o *overlay) Next() bool {
	if !o.began || o.ofStored {
		o.began, o.hasStored = true, o.stored.Next()
	}
	if o.ofWaiting {
		o.next++
	}
	return o.settle()
}

// settle finds which of both have the least slot.
func (o *overlay) settle() bool {
	o.ofStored, o.ofWaiting = o.hasStored, o.next < len(o.waiting)
	if o.ofStored && o.ofWaiting {
		order := crdt.CompareSlots(o.stored.Slot(), o.waiting[o.next].Slot)
		o.ofStored, o.ofWaiting = order <= 0, order >= 0
	}
	if o.ofStored && o.ofWaiting {
		o.merged, o.err = crdt.MergeCells(o.merged[:0], o.stored.Cell(), o.waiting[o.next].Cell)
	}
	return (o.ofStored || o.ofWaiting) && o.Err() == nil
}

func (o *overlay) Slot() crdt.Slot {
	if o.ofStored {
		return o.stored.Slot()
	}
	return o.waiting[o.next].Slot
}

func (o *overlay) Cell() []byte {
	switch {
	case !o.ofWaiting:
		return o.stored.Cell()
	case !o.ofStored:
		return o.waiting[o.next].Cell
	}
	return o.merged
}

func (o *overlay) Err() error {
	if o.err != nil {
		return o.err
	}
	return o.stored.Err()
}
