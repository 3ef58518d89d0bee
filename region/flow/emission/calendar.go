package emission

import (
	"bytes"
	"cmp"
	"container/heap"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// maxCalendarBytes bounds a calendar: about 200,000 rows.
const maxCalendarBytes = 16 << 20

// calendar lists the rows that an outlet holds back, by the watermark that they wait for. Slots are sorted by key, so without it each move
// of the watermark would cost a scan of all open slices.
//
// It is only in the leader's memory. Batches add the rows that they come across, and one scan rebuilds it. It may list too much, since
// the rows still come from a view.
type calendar struct {
	// follows is what the outbox has once the last batch that has kept the calendar is done.
	follows outboxVersion
	// limit is the greatest Due up to which the calendar lacks no row. Later ones had no room.
	limit int64

	waiting heldRows // were not sent
	partial heldRows // were sent, but not complete
	bytes   int
	memory  budget.Reservation
}

// outboxVersion tells the states of an outbox apart. The zero value is that of none.
type outboxVersion struct {
	batch   uint64
	full    int64
	release outbox.Release
}

// versionOfOutbox returns the version of an outbox before its open plan.
func versionOfOutbox(o *outbox.State) outboxVersion {
	m := outboxVersion{o.Last, o.Full, o.Release}
	if o.Open != nil {
		m.batch--
	}
	return m
}

// heldRow names a row that is held back.
type heldRow struct {
	due, end int64
	key      []byte
}

// heldRowSize is about the memory of one besides its key.
const heldRowSize = 48

// reset empties the calendar for a scan that rebuilds it.
func (c *calendar) reset() {
	c.memory.Release()
	*c = calendar{limit: crdt.MaxTime, memory: c.memory}
}

// covers reports whether the calendar lists all rows that an outbox has yet to release up to a time.
func (c *calendar) covers(o *outbox.State, upTo int64) bool {
	return c.follows.batch > 0 && c.follows == versionOfOutbox(o) && upTo <= c.limit
}

// hasDue reports whether a Release sends any of its rows.
func (c *calendar) hasDue(r outbox.Release) bool {
	return c.waiting.hasDue(r.Shown) || c.partial.hasDue(r.Final)
}

// add notes a row that an outlet lacks, or lacks complete, after a Release.
func (c *calendar) add(row *rows.Row, r outbox.Release) {
	final, shown := r.Times()
	if row.Due <= final || row.Due > c.limit || row.Due == rows.Never {
		return
	}
	list := &c.waiting
	if row.Due <= shown {
		list = &c.partial
	}
	heap.Push(list, heldRow{row.Due, min(row.End, outbox.GlobalEnd), bytes.Clone(row.Key)})
	c.bytes += len(row.Key) + heldRowSize
	for c.bytes > maxCalendarBytes || !c.reserve() {
		c.shrink()
	}
}

// reserve counts the rows against the node's memory, and reports whether there is room. The first bufferStep of them need none.
func (c *calendar) reserve() bool { return c.memory.Resize(int64(c.bytes / bufferStep * bufferStep)) }

// shrink forgets the later half of the rows.
func (c *calendar) shrink() {
	all := slices.SortedFunc(slices.Values(slices.Concat(c.waiting, c.partial)), func(a, b heldRow) int { return cmp.Compare(a.due, b.due) })
	c.limit = all[len(all)/2].due - 1
	c.bytes = 0
	for _, list := range []*heldRows{&c.waiting, &c.partial} {
		*list = slices.DeleteFunc(*list, func(row heldRow) bool { return row.due > c.limit })
		heap.Init(list)
		for _, row := range *list {
			c.bytes += len(row.key) + heldRowSize
		}
	}
}

// take removes the rows that a Release sends, and returns each once, by window end and key.
func (c *calendar) take(r outbox.Release) (due []heldRow) {
	for c.waiting.hasDue(r.Shown) {
		due = append(due, heap.Pop(&c.waiting).(heldRow))
	}
	for c.partial.hasDue(r.Final) {
		due = append(due, heap.Pop(&c.partial).(heldRow))
	}
	for _, row := range due {
		c.bytes -= len(row.key) + heldRowSize
	}
	c.reserve() // less than before
	slices.SortFunc(due, compareHeld)
	return slices.CompactFunc(due, func(a, b heldRow) bool { return compareHeld(a, b) == 0 })
}

func compareHeld(a, b heldRow) int {
	return cmp.Or(cmp.Compare(a.end, b.end), bytes.Compare(a.key, b.key))
}

// heldRows is a heap with the earliest Due first.
type heldRows []heldRow

func (h heldRows) hasDue(t int64) bool { return len(h) > 0 && h[0].due <= t }

func (h heldRows) Len() int           { return len(h) }
func (h heldRows) Less(i, j int) bool { return h[i].due < h[j].due }
func (h heldRows) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *heldRows) Push(row any)      { *h = append(*h, row.(heldRow)) }

func (h *heldRows) Pop() any {
	last := len(*h) - 1
	row := (*h)[last]
	(*h)[last] = heldRow{}
	*h = (*h)[:last]
	return row
}
