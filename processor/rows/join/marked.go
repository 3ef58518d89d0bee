package join

import (
	"iter"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// marked finds the present key's changed records, from the slots that its mark names.
type marked struct {
	in     *rows.Scanner
	inputs [2]markedInput
	isRead bool
	// secondIsNext says that the first input's slots are read just before the second's changed ones, as an inner join with one lane does.
	secondIsNext bool
}

type markedInput struct {
	slots []crdt.Slot
	any   bool // the changed records are found by scanning all of the key's records, and not by slots
	whole bool // the page has all the changed records, so they need no further read; never with any
	page  rows.Page
}

// set takes the mark of the present key.
func (c *marked) set(m *rows.ChangeMark) {
	seconds := sort.Search(len(m.Slots), func(i int) bool {
		input, _ := rows.HeadOf(m.Slots[i])
		return input > 0
	})
	for input, slots := range [2][]crdt.Slot{m.Slots[:seconds], m.Slots[seconds:]} {
		c.inputs[input].slots, c.inputs[input].any = slots, m.Any
		c.in.Marked[input] = m.Any || len(slots) > 0
	}
	c.isRead = false
}

// scanWhole has an input's changed records found by scanning the key, so read leaves its page alone. It must precede read.
func (c *marked) scanWhole(input int) { c.inputs[input].any, c.in.Marked[input] = true, true }

// read reads the changed slots of each input, if they fit in a page. They then serve all windows of the key.
func (c *marked) read() {
	if c.isRead {
		return
	}
	c.isRead = true
	for input := range c.inputs {
		x := &c.inputs[input]
		x.whole = !x.any && len(c.fill(input, x.slots)) == 0
	}
}

// fill reads the changed records of some slots into the input's page, and returns the slots that did not fit.
func (c *marked) fill(input int, slots []crdt.Slot) []crdt.Slot {
	return c.in.ReadChanged(&c.inputs[input].page, input, slots, input == 1 && c.secondIsNext)
}

// holds reports whether read has found a changed record of an input whose time is in [from, to].
func (c *marked) holds(input int, from, to int64) bool {
	x := &c.inputs[input]
	return x.whole && len(rows.Between(x.page.Records, from, to)) > 0
}

// inWindow reports whether the present window may read a changed record.
func (c *marked) inWindow() bool {
	from, to := c.in.LaneStart(0), c.in.End-1
	return !c.inputs[0].whole || !c.inputs[1].whole || c.holds(0, from, to) || c.holds(1, from, to)
}

// runs yields runs of an input's changed records whose times are in [from, to]. It counts as a scan of that input.
func (c *marked) runs(input int, from, to int64) iter.Seq[[]rows.Kept] {
	return func(yield func([]rows.Kept) bool) {
		x := &c.inputs[input]
		give := func() bool {
			run := rows.Between(x.page.Records, from, to)
			return c.in.Err == nil && (len(run) == 0 || yield(run))
		}
		switch {
		case x.whole:
			give()
		case x.any:
			all := c.in.Scan(input, from, to)
			for run := all.Next(); len(run) > 0; run = all.Next() {
				x.page.Records = rows.AppendChanged(x.page.Records[:0], run)
				if !give() {
					return
				}
			}
		default:
			for slots := x.slots[x.find(record.BundleTime(from)):x.find(max(from, to)+1)]; len(slots) > 0; {
				if slots = c.fill(input, slots); !give() {
					return
				}
			}
		}
	}
}

// find returns the place of the first slot whose name has a time, or a later one.
func (m *markedInput) find(time int64) int {
	return sort.Search(len(m.slots), func(i int) bool {
		_, own := rows.HeadOf(m.slots[i])
		return own >= time
	})
}

// each is runs for all times, record by record.
func (c *marked) each(input int) iter.Seq[*rows.Kept] {
	return func(yield func(*rows.Kept) bool) {
		for run := range c.runs(input, -rows.Far, rows.Far) {
			for i := range run {
				if !yield(&run[i]) {
					return
				}
			}
		}
	}
}

// movedBytes bounds the old versions that moved holds.
const movedBytes = 8 << 20

// moved yields the changed records of a sorted input and the present key. One that has left its slot for another comes once, with both
// versions. If there are too many such, an old version comes by itself, before the new one. It counts as a scan of that input.
func (c *marked) moved(input int) iter.Seq[*rows.Kept] {
	return func(yield func(*rows.Kept) bool) {
		gone, size := map[string]*rows.Kept{}, 0
		for k := range c.each(input) {
			if k.Only != rows.Before {
				continue
			}
			if size += k.Size(); size <= movedBytes {
				gone[string(k.Name)] = k.Clone()
			} else if !yield(k) {
				return
			}
		}
		var both rows.Kept
		for k := range c.each(input) {
			if k.Only == rows.Before {
				continue
			}
			both = *k
			if old := gone[string(k.Name)]; old != nil {
				both.Was = old
				delete(gone, string(k.Name))
			}
			if !yield(&both) {
				return
			}
		}
		// A feeder that was interrupted computes the rows again, and skips what it has sent. So their order must be the same each time.
		for _, name := range lists.SortedKeys(gone) {
			if !yield(gone[name]) {
				return
			}
		}
	}
}
