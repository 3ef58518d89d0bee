package over

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// nearRows is how many unchanged rows cost less to walk over than to skip.
	nearRows = 4
	// maxMovedBytes bounds the rows that are held back for their old versions.
	maxMovedBytes = 4 << 20
)

// sortedChange is a position whose rows differ. One of them may have its other version at a later position, or else that is the same.
type sortedChange struct{ position, other int64 }

// sortedChangesOf returns the changes of a key's marked slots, in order. A row that has moved has marked both its slots.
func sortedChangesOf(slots []crdt.Slot) []sortedChange {
	changes := make([]sortedChange, len(slots))
	last := make(map[string]int64, len(slots))
	for i, slot := range slices.Backward(slots) {
		_, name := record.Cut(slot.Key)
		_, position := record.Head(name)
		id := string(record.AfterHead(name))
		last[id] = max(last[id], position)
		changes[i] = sortedChange{position, last[id]}
	}
	return changes
}

// sortedChanges compares the rows of one key of a sorted plan.Over in two states, with a walk through each.
type sortedChanges struct {
	before, after *sortedWalk
	to            rows.Changes
	ahead         []sortedChange // those that the walks have yet to reach
	everywhere    bool           // any row may differ

	unsettled  int64       // up to this position some row has given only one of its versions
	moved      []*rows.Row // new versions, which wait for the old ones so that equal ones cancel
	movedBytes int
}

func (c *sortedChanges) err() error { return cmp.Or(c.before.in.Err, c.after.in.Err) }

// compare compares the rows that the marked slots may have changed.
func (c *sortedChanges) compare(m *rows.ChangeMark) {
	old, w := c.before, c.after
	var known blocks
	c.everywhere = m.Any || len(m.Slots) == 0
	if !c.everywhere {
		c.ahead = sortedChangesOf(m.Slots)
		if w.Running() {
			known = w.refresh(w.cache.takeBlocks(w.view, w.in.Key))
		}
	} else if old.hasRows(-rows.Far) && w.hasRows(-rows.Far) {
		c.unsettled = rows.Far
	}
	old.enterKey(known.without(c.ahead))
	w.enterKey(known)
	c.everywhere = c.everywhere || c.wholeFramesDiffer()
	if c.everywhere {
		c.walk(-rows.Far)
	} else {
		reach := 2 * w.ReachAhead // rounding may bring a float into a frame from further away
		for done := int64(-rows.Far); len(c.ahead) > 0 && done < rows.Far; {
			next := c.ahead[0].position // both states have the same rows up to there, so one counts them
			done = c.walk(min(old.reachBack(done, next, 0, reach), w.reachBack(done, next, w.Ahead, reach)))
		}
	}
	c.settle()
	if known != nil && c.err() == nil {
		w.cache.putBlocks(w.view, w.in.Key, known)
	}
}

func (c *sortedChanges) wholeFramesDiffer() bool {
	for i := range c.after.Frames {
		if c.after.Frames[i].To == plan.LastRow && !c.after.whole.totals[i].SameResult(c.before.whole.totals[i]) {
			return true
		}
	}
	return false
}

// walk compares the rows from a position on, until it has passed a change and all rows that depend on it. It returns the position before
// which all are compared.
func (c *sortedChanges) walk(from int64) (done int64) {
	w := c.after
	old, now := c.before.begin(from), w.begin(from)
	changed := int64(rows.Far) // the last such position that was passed
	passed, nextCheck := 0, 0  // in rows since then
	for (old != nil || now != nil) && c.err() == nil {
		position := min(positionOf(old), positionOf(now))
		for ; len(c.ahead) > 0 && c.ahead[0].position <= position; c.ahead = c.ahead[1:] {
			changed, passed, nextCheck = c.ahead[0].position, 0, w.Back
			c.unsettled = max(c.unsettled, c.ahead[0].other)
		}
		if !c.everywhere && now != nil && position > changed && passed >= nextCheck && w.positionAt(now, -w.Reach) > changed {
			if !c.nearsChange() && c.converged() {
				return position
			}
			nextCheck = 2 * passed // comparing large totals is costly
		}
		for min(positionOf(old), positionOf(now)) == position && c.err() == nil {
			old, now = c.step(old, now)
			if position > changed {
				passed++
			}
		}
		if position >= c.unsettled {
			c.settle()
		}
	}
	return rows.Far
}

func positionOf(n *sortedRow) int64 {
	if n == nil {
		return rows.Far
	}
	return n.Time
}

// nearsChange reports whether beginning again for the next change would read the present rows anyway.
func (c *sortedChanges) nearsChange() bool {
	if len(c.ahead) == 0 {
		return false
	}
	w := c.after
	n := w.at(w.row + int64(nearRows+w.Back+w.Ahead))
	return n == nil || w.positionAt(n, w.Reach+2*w.ReachAhead) >= c.ahead[0].position
}

// converged reports whether the changes so far cancel out in the ranks and the unbounded frames. Both walks must be at the same row.
func (c *sortedChanges) converged() bool {
	old, w := c.before, c.after
	for i := range w.Frames {
		same := true
		switch f := &w.Frames[i]; {
		case f.Ranks == plan.RankOfRow:
			same = old.rank == w.rank
		case f.Ranks == plan.RankOfPeers:
			same = old.denseRank == w.denseRank
		case f.From == plan.Unbounded && f.To != plan.LastRow:
			same = old.running.totals[i].Equivalent(w.running.totals[i])
		}
		if !same {
			return false
		}
	}
	return true
}

// step takes the earlier of two rows, or both if they are one, and returns the next two. One may be nil.
func (c *sortedChanges) step(old, now *sortedRow) (_, _ *sortedRow) {
	before, after := c.before, c.after
	switch {
	case now == nil || (old != nil && after.compare(old, now) < 0):
		before.give(old)
		return before.next(), now
	case old == nil || after.compare(old, now) > 0:
		if old != nil && old.Time <= c.unsettled && c.movedBytes < maxMovedBytes {
			after.out.Emit = c.hold
		}
		after.give(now)
		after.out.Emit = c.to.Add
		return old, after.next()
	}
	if before.load(old) != nil || after.load(now) != nil || old.Stamp != now.Stamp || !slices.Equal(before.out.Fields, after.out.Fields) {
		before.give(old)
		after.give(now)
	}
	return before.next(), after.next()
}

// hold keeps a row for settle.
func (c *sortedChanges) hold(row *rows.Row) error {
	c.moved = append(c.moved, row.Clone())
	c.movedBytes += rowBytes + len(row.Key)
	for _, v := range row.Values {
		c.movedBytes += valueBytes + len(v.Text())
	}
	return nil
}

func (c *sortedChanges) settle() {
	if c.err() == nil {
		c.after.in.Err = settleWith(&c.to, c.moved)
	}
	c.moved, c.movedBytes = c.moved[:0], 0
}
