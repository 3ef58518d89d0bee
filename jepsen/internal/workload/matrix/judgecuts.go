package matrix

import (
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

const (
	// recovery is for how long after an outage a view with `partial` may leave a region out. That lasts until each partition has a new record.
	recovery = 10 * time.Second
	// mostCuts bounds the search for a cut that lacks a deleted row. Only a backlog, whose records have no order, has more.
	mostCuts = 20_000
)

// cuts judges the rows of an updating job.
type cuts struct {
	file
	history
	regions int
	forgot  []journal.Amnesia
	faults  []journal.Fault
	forked  bool // the catalog has, so an earlier version may serve again
}

// compare returns nil if some rows are exactly the wanted ones.
func (f file) compare(texts []string, want []row) error {
	got, err := f.parse(texts)
	if err != nil {
		return stream.Violates(verdict.Cuts, err.Error())
	}
	lines := func(rows []row) []string { return slices.Sorted(slices.Values(lists.Map(rows, row.String))) }
	return stream.CompareLines(lines(got), lines(want))
}

// series is the rows of one key, whose cuts may only move forward.
type series struct {
	by     reader
	region string
	k      int64
	lives  int // how often the region has gone back to an earlier state
}

// seriesOf returns that of a key. Only a consistent view's upsert topic goes on from where it was when its region goes back.
func (c cuts) seriesOf(x sighting, k int64) series {
	lives := lists.Count(c.forgot, func(f journal.Amnesia) bool {
		goesOn := c.family != byPayer && x.by == inUpserts
		return !goesOn && (f.Everywhere || f.Region == x.region) && f.To <= x.at
	})
	return series{x.by, x.region, k, lives}
}

// shown is the last row of a series.
type shown struct {
	row
	deleted *sighting // nil, or what has removed it since
}

// trial is the state of cuts.judge.
type trial struct {
	cuts
	last  map[series]shown
	flaws tables.Flaws
}

// judge checks sightings, which are in order for each reader.
func (c cuts) judge(seen []sighting) tables.Flaws {
	t := trial{cuts: c, last: map[series]shown{}}
	for _, x := range seen {
		if x.deletes {
			t.takeDeletion(x)
		} else {
			t.takeRows(x)
		}
	}
	for _, last := range t.last {
		t.judgeDeletion(last, c.end(c.kind))
	}
	return t.flaws
}

func (t *trial) flaw(x sighting, what string, err error) {
	if err != nil {
		t.flaws.Add(verdict.Cuts, fmt.Sprintf("%s: %s %s", t.job(), x.by, what), fmt.Sprintf("%v; %v", err, x))
	}
}

func (t *trial) takeDeletion(x sighting) {
	var k int64
	if err := parseColumns(x.rows[0], map[string]*int64{"k": &k}); err != nil {
		t.flaw(x, "have a row that can't be read", err)
		return
	}
	t.remove(t.seriesOf(x, k), x)
}

// remove notes that a series has lost its row, if it has one. That is judged when its next cut is known.
func (t *trial) remove(of series, x sighting) {
	if last, ok := t.last[of]; ok && last.deleted == nil {
		t.last[of] = shown{last.row, &x}
	}
}

func (t *trial) takeRows(x sighting) {
	rows, err := t.parse(x.rows)
	t.flaw(x, "have a row that can't be read", err)
	if err != nil || (len(rows) > 0 && rows[0].version < t.firstConsistent) {
		return
	}
	if x.by == inQuery {
		t.takeAnswer(x, rows)
	}
	for _, r := range rows {
		if err := t.checkRow(t.kind, r); err != nil {
			t.flaw(x, "have a row that was never true", err)
			continue
		}
		t.flaw(x, "count a record before one that was acknowledged earlier", t.checkCut(r.cut, x.at))
		if x.by.isOrdered() && !t.forked {
			t.advance(x, r)
		}
	}
}

// takeAnswer judges the rows of a query as a whole. It removes those that it lacks.
func (t *trial) takeAnswer(x sighting, rows []row) {
	for of := range t.last {
		if of == t.seriesOf(x, of.k) && !slices.ContainsFunc(rows, func(r row) bool { return r.k == of.k }) {
			t.remove(of, x)
		}
	}
	if len(rows) == 0 {
		return
	}
	if other, found := lists.Find(rows, func(r row) bool { return r.version != rows[0].version }); found {
		t.flaw(x, "have rows of two versions", fmt.Errorf("%d and %d", rows[0].version, other.version))
	}
	if t.family == byPayer {
		return
	}
	t.flaw(x, "have not all rows of one cut", t.compare(x.rows, t.rowsAt(t.kind, rows[0].cut)))
	for of, last := range t.last { // the answer is of one cut, so no key's series may be ahead of it
		if of == t.seriesOf(x, of.k) && !rows[0].cut.covers(last.cut) {
			t.flaw(x, "go back to an earlier cut", fmt.Errorf("it was at %v", last.cut))
			return
		}
	}
}

// advance makes a true row the last one of its series. Without cuts, a new version of the job may begin behind the old one.
func (t *trial) advance(x sighting, r row) {
	of := t.seriesOf(x, r.k)
	last := t.last[of]
	if r.cut.covers(last.cut) {
		t.judgeDeletion(last, r.cut)
	} else if t.family != byPayer || r.version == last.version {
		t.flaw(x, "go back to an earlier cut", fmt.Errorf("it was at %v", last.cut))
	}
	t.last[of] = shown{row: r}
}

func (t *trial) judgeDeletion(last shown, next cut) {
	if last.deleted != nil && !t.mayLack(last, next) {
		t.flaw(*last.deleted, "delete a row that has never gone", fmt.Errorf("every cut from %v to %v has the key %d", last.cut, next, last.k))
	}
}

// mayLack reports whether a cut lacks a key, among those that may be shown from its last row on, and up to a later cut.
func (c cuts) mayLack(last shown, to cut) bool {
	if c.family == byPayer {
		return false
	}
	queue, queued := []cut{last.cut}, map[string]bool{}
	for ; len(queue) > 0 && len(queued) < mostCuts; queue = queue[1:] {
		if !slices.ContainsFunc(c.rowsAt(c.kind, queue[0]), func(r row) bool { return r.k == last.k }) {
			return true
		}
		for lane := range to {
			next := slices.Clone(queue[0])
			next[lane]++
			if name := fmt.Sprint(next); to.covers(next) && !queued[name] && c.checkCut(next, last.deleted.at) == nil {
				queue, queued[name] = append(queue, next), true
			}
		}
	}
	return len(queue) > 0
}

// checkCut returns an error unless a view may show a cut at some time. During an outage, `partial` keeps only each region's order.
func (c cuts) checkCut(of cut, at time.Duration) error {
	if c.family != consistent {
		return nil
	}
	together, newest := c.lanes, c.newest(of)
	for _, f := range c.faults {
		if c.partial && isOutage(f) && f.Overlaps(newest-recovery, at) {
			together = c.lanes / c.regions
		}
	}
	return c.checkOrder(of, together)
}
