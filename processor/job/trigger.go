package job

import (
	"fmt"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
)

// trigger reads every and count of a global window.
func (p *parser) trigger(every, count strict.Pair) {
	p.duration(&p.job.Trigger.Every, every, "window.every", 1)
	if !count.Given() {
		return
	}
	n, err := strconv.ParseUint(count.Value.Value, 10, 63)
	switch {
	case every.Given():
		p.Fail(count.Key, "every or count", "a global window has both every and count")
	case count.Value.ShortTag() != "!!int":
		p.Fail(count.Value, "a number of records, at least 1", "window.count is %s", strict.KindOf(count.Value))
	case err != nil || n == 0:
		p.Fail(count.Value, "a number of records, at least 1", "window.count is %s", strict.Shorten(count.Value.Value))
	default:
		p.job.Trigger.Count = n
	}
}

// triggerWarnings warns of a global window that has sinks or a trigger, and not both.
func (j *Job) triggerWarnings() []string {
	switch sinks := len(j.Emit.Sinks) > 0; {
	case j.Window.Kind != keyspace.Global || sinks == j.Trigger.Set():
		return nil
	case sinks:
		return []string{"emit.sinks get no rows of a global window, which has no end that could pass: say when to send them, " +
			"such as {global: true, every: 10s} or {global: true, count: 100}"}
	}
	return []string{"the window's every or count says when rows are sent, and the job has no emit.sinks"}
}

// Fires reports whether a key's row of a global window is to be sent, or retracted, because a cell is added to its stored ones.
func (j *Job) Fires(slot crdt.Slot, added []byte, lookup keyspace.Lookup) (bool, error) {
	count := max(j.Trigger.Count, 1)
	if count == 1 && j.Having == nil {
		return true, nil
	}
	cells, err := lookup(slot)
	if err != nil {
		return false, err
	}
	before, shown, err := j.countAndPass(slot.Key, cells)
	if err != nil {
		return false, err
	}
	after, shows, err := j.countAndPass(slot.Key, append(cells, added))
	if shows {
		return after/count > before/count, err
	}
	return shown && before >= count, err
}

// countAndPass returns how many records some cells hold, and whether having passes their row.
func (j *Job) countAndPass(key []byte, cells [][]byte) (records uint64, shown bool, err error) {
	if j.Having == nil || len(cells) == 0 {
		for _, cell := range cells {
			n, _, _, err := crdt.CellHead(cell)
			if err != nil {
				return 0, false, fmt.Errorf("make rows: %w", err)
			}
			records += n
		}
		return records, records > 0, nil
	}
	m := j.newMaker(Everything(), func(*Row) error { shown = true; return nil })
	sum := crdt.NewCell(m.schema)
	for _, cell := range cells {
		if err := m.fold(sum, cell); err != nil {
			return 0, false, err
		}
	}
	err = m.make(crdt.MinTime, crdt.MaxTime, key, sum)
	return sum.Records, shown, err
}
