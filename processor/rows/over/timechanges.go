package over

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// timeChanges compares the rows of a plan.Over in two states, with a walk through each.
type timeChanges struct {
	before, after *timeWalk
	to            rows.Changes
	prefix        *rows.Prefix // nil, unless it tells the earlier state
	// changed has the bundle times whose records differ, in order. Those that the walks have reached are taken off.
	changed []int64
	moved   []*rows.Row // of the present time, whose old versions may be yet to come
}

func (c *timeChanges) err() error { return cmp.Or(c.before.in.Err, c.after.in.Err) }

// compare compares the rows of the present window whose frames may have a changed slot.
func (c *timeChanges) compare(m *rows.ChangeMark) {
	w := c.after
	from := max(w.in.Start, -rows.Far)
	c.changed = nil
	if m.Any || len(m.Slots) == 0 {
		c.compareFrom(from, -rows.Far)
		return
	}
	c.changed = bundleTimes(m.Slots)
	first := c.firstChange(m.Slots)
	if w.Ahead == 0 || c.compareRecent(first) {
		from = max(from, first)
	}
	for len(c.changed) > 0 && from < rows.Far {
		from = max(from, w.stepBack(from, c.changed[0], w.Ahead))
		if w.running { // all later rows change
			c.changed = nil
		}
		from = c.compareFrom(from, min(first, from))
	}
}

// bundleTimes returns the first time of the bundle that each slot is, or could be in.
func bundleTimes(slots []crdt.Slot) []int64 {
	return lists.Map(slots, func(slot crdt.Slot) int64 {
		_, time := rows.HeadOf(slot)
		return record.BundleTime(time)
	})
}

// compareFrom starts both walks for the rows from a time on, and returns what walk does. The states have the same records before
// the time common, so one walk serves both up to there.
func (c *timeChanges) compareFrom(from, common int64) (done int64) {
	w := c.after
	had := c.before.hasRows(from)
	if !had && !w.hasRows(from) {
		return rows.Far
	}
	if !had {
		common = from
	}
	resumed := w.resume(from, common)
	if !resumed {
		w.begin(from)
	}
	var old *neighbour
	if had {
		if !resumed && common < from {
			c.before.begin(from)
		} else if w.skipTo(common); !w.branch(c.before, common) {
			c.before.begin(from)
			w.begin(from)
		}
		old = c.before.skipTo(from)
	}
	done = c.walk(old, w.skipTo(from))
	w.suspend()
	return done
}

// walk compares the rows from two records on, until it has passed a change and all frames that have it. It returns the time before which
// all are compared.
func (c *timeChanges) walk(old, now *neighbour) (done int64) {
	w := c.after
	same, passed := int64(rows.Far), 0 // records are unchanged from that time on, and that many of them are compared
	for (old != nil || now != nil) && c.err() == nil {
		time := min(timeOf(old), timeOf(now))
		for ; len(c.changed) > 0 && c.changed[0] <= time; c.changed = c.changed[1:] {
			same = c.changed[0] + record.BundleTimes
			passed = 0
		}
		if time >= same+w.Reach && passed >= w.Back {
			return time
		}
		for min(timeOf(old), timeOf(now)) == time && c.err() == nil {
			old, now = c.step(old, now)
			if time >= same {
				passed++
			}
		}
		c.settle()
	}
	return rows.Far
}

// settle follows the rows of one time. A record's order may have changed, but never its time.
func (c *timeChanges) settle() {
	if c.err() == nil {
		c.after.in.Err = settleWith(&c.to, c.moved)
	}
	c.moved = c.moved[:0]
}

// settleWith adds the rows that were held back, and settles.
func settleWith(to *rows.Changes, held []*rows.Row) error {
	for _, row := range held {
		if err := to.Add(row); err != nil {
			return err
		}
	}
	return to.Settle()
}

// hold keeps a row for settle.
func (c *timeChanges) hold(row *rows.Row) error {
	c.moved = append(c.moved, row.Clone())
	return nil
}

func timeOf(n *neighbour) int64 {
	if n == nil {
		return rows.Far
	}
	return n.Time
}

// step takes the earlier of two records, or both if they are one, and returns the next two. One may be nil.
func (c *timeChanges) step(old, now *neighbour) (_, _ *neighbour) {
	switch {
	case now == nil || (old != nil && compareNeighbours(old, now) < 0):
		c.before.give(old)
		return c.before.next(), now
	case old == nil || compareNeighbours(old, now) > 0:
		if timeOf(old) == now.Time {
			c.after.out.Emit = c.hold
		}
		c.after.give(now)
		c.after.out.Emit = c.to.Add
		return old, c.after.next()
	}
	c.compareRow(old, now)
	return c.before.next(), c.after.next()
}

// compareRow gives both versions of a record's row, if they may differ.
func (c *timeChanges) compareRow(old, now *neighbour) {
	if c.before.load(old) != nil || c.after.load(now) != nil || old.Stamp != now.Stamp || !slices.Equal(c.before.out.Fields, c.after.out.Fields) ||
		(c.after.out.TellsDue && c.before.due(old.Due) != c.after.due(now.Due)) {
		c.before.give(old)
		c.after.give(now)
	}
}

// frameBefore returns a time at or before all bounds of the frames of the records from a time on, apart from the unbounded ones.
func (w *timeWalk) frameBefore(time int64) int64 {
	return min(time-w.Reach, w.stepBack(-rows.Far, record.BundleTime(time), w.Back))
}
