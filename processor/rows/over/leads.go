package over

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// farLead is the least offset of a lead whose rows are worth caching.
	farLead = 8
	// A row that is held takes about rowBytes, and valueBytes for each value, besides its texts.
	rowBytes, valueBytes = 256, 40
)

// lead is a frame of one later record.
type lead struct {
	index, offset int          // among the frames, and in rows
	frame         *frame.Frame // for one result at a time
}

// leadsOf returns the leads of a plan.Over, if one of them is far and no other frame looks ahead.
func leadsOf(over *plan.Over) (leads []lead) {
	if over.Extent().Ahead < farLead {
		return nil
	}
	for i := range over.Frames {
		switch f := &over.Frames[i]; {
		case f.To <= 0:
		case f.From == f.To:
			leads = append(leads, lead{i, int(f.To), frame.New(f)})
		default:
			return nil
		}
	}
	return leads
}

// recentRow is a record that a walk has left behind. Later records change only the results of its leads.
type recentRow struct {
	neighbour
	results []crdt.Value // by frame
	bytes   int
}

// recentRows has the last records that a walk has passed, without a gap. So a new record finds the few rows whose leads reach it, and
// the rows in between are not read.
type recentRows struct {
	rows  []recentRow
	bytes int
}

// keep drops all rows but those in [from, to).
func (r *recentRows) keep(from, to int) {
	for _, gone := range [...][]recentRow{r.rows[:from], r.rows[to:]} {
		for i := range gone {
			r.bytes -= gone[i].bytes
		}
		clear(gone)
	}
	r.rows = r.rows[from:to]
}

// rewind drops the rows from a time on.
func (r *recentRows) rewind(time int64) {
	stay := len(r.rows)
	for stay > 0 && r.rows[stay-1].Time >= time {
		stay--
	}
	r.keep(0, stay)
}

// remember adds a copy of the present record to the recent rows. They reach as far back as the leads of a walk that is rewound.
func (w *timeWalk) remember() {
	n, recent := &w.read[0], &w.recent
	if n.Time < w.floor { // its frames are incomplete
		*recent = recentRows{}
		return
	}
	row := recentRow{bytes: rowBytes + len(n.Name)}
	row.failure = w.load(n)
	values := slices.Concat(n.args, w.out.Fields)
	for i, v := range values {
		values[i] = v.Clone()
		row.bytes += valueBytes + len(v.Text())
	}
	frames := len(w.Frames)
	row.args, row.results = values[:frames], values[frames:2*frames]
	row.Kept = rows.Kept{Time: n.Time, Due: n.Due, Stamp: n.Stamp, Name: bytes.Clone(n.Name), Values: values[2*frames:]}

	recent.keep(max(len(recent.rows)-len(w.times)-w.Ahead, 0), len(recent.rows))
	recent.rows = append(recent.rows, row)
	recent.bytes += row.bytes
}

// remembersEnough reports whether the recent rows have all whose leads may reach the present record.
func (w *timeWalk) remembersEnough() bool {
	n := len(w.recent.rows)
	return n >= w.Ahead || int64(n) == w.row && w.in.CountSlots(-rows.Far, w.began, 1) == 0
}

// following returns the record that is some rows after the one whose row is being made, or nil.
func (w *timeWalk) following(rows int) *neighbour {
	switch rows -= w.behind; {
	case rows < 0:
		return &w.recent.rows[len(w.recent.rows)+rows].neighbour
	case w.has(w.row + int64(rows)):
		return &w.read[rows]
	}
	return nil
}

// loadRecent puts the frames' results for one of the recent rows into the Output's Fields. It fails if one exceeds a limit.
func (w *timeWalk) loadRecent() (failure error) {
	copy(w.out.Fields, w.recent.rows[len(w.recent.rows)-w.behind].results)
	for _, l := range w.leads {
		l.frame.Reset()
		if n := w.following(l.offset); n != nil {
			l.frame.Push(frame.Value{Value: n.args[l.index], Micros: 1000 * n.Time, Row: int64(l.offset)})
		}
		l.frame.Slide(frame.Value{})
		failure = cmp.Or(failure, w.loadResult(l.index, l.frame))
	}
	plan.Fit(w.out.Fields, w.columns)
	return failure
}

// compareRecent compares the rows before a time, up to which both states have the same records. It reports false, and does nothing,
// unless those rows are cached.
func (c *timeChanges) compareRecent(common int64) bool {
	old, w := c.before, c.after
	if w.leads == nil || !w.resume(common, common) {
		return false
	}
	defer w.suspend()
	if w.skipTo(common); !w.remembersEnough() {
		return false
	}
	old.keyFrames = &keyFrames{recent: w.recent}
	old.readFrom(common)
	for _, behind := range slices.Backward(c.reachingRows()) {
		if c.err() != nil {
			break
		}
		old.behind, w.behind = behind, behind
		c.compareRow(old.following(0), w.following(0))
		c.settle()
	}
	old.behind, w.behind, old.keyFrames = 0, 0, nil
	return true
}

// reachingRows returns how far behind the walks those recent rows are whose leads reach a record that either walk has yet to pass.
func (c *timeChanges) reachingRows() []int {
	w, reaching := c.after, map[int]bool{}
	for ahead := 0; ahead < w.Ahead && (w.following(ahead) != nil || c.before.following(ahead) != nil); ahead++ {
		for _, l := range w.leads {
			if behind := l.offset - ahead; behind > 0 && behind <= len(w.recent.rows) {
				reaching[behind] = true
			}
		}
	}
	return lists.SortedKeys(reaching)
}
