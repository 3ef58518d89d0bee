package rows

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// SetCache spares Fires reading a key's sets for each command.
type SetCache interface {
	// Lookup returns sets and cells that add up to exactly what stored finds. There are no sets without a cell.
	Lookup(slot crdt.Slot, stored keyspace.Lookup) (crdt.Sets, [][]byte, error)
}

// Fires reports whether a key's row of a global window is to be sent, or retracted, because a cell is added to its stored ones.
// A row that many slots make always is: to judge it, every replica would have to read them all for each command. cache may be nil.
func (m *Maker) Fires(slot crdt.Slot, added []byte, lookup keyspace.Lookup, cache SetCache) (bool, error) {
	if m.AlwaysFires() {
		return true, nil
	}
	count := max(m.Trigger.Count, 1)
	sets, cells, err := m.setsAndCells(slot, lookup, cache)
	if err != nil {
		return false, err
	}
	before, shown, err := m.countAndTest(slot.Key, sets, cells)
	if err != nil {
		return false, err
	}
	after, shows, err := m.countAndTest(slot.Key, sets, append(cells, added))
	if shows {
		return after/count > before/count, err
	}
	return shown && before >= count, err
}

func (m *Maker) setsAndCells(slot crdt.Slot, lookup keyspace.Lookup, cache SetCache) (crdt.Sets, [][]byte, error) {
	if cache != nil && m.hasSets() {
		return cache.Lookup(slot, lookup)
	}
	cells, err := lookup(slot)
	return crdt.Sets{}, cells, err
}

// AlwaysFires reports whether Fires is true whatever the cells hold.
func (m *Maker) AlwaysFires() bool {
	return (m.Trigger.Count <= 1 && m.Having == nil) || m.Slots != plan.Keys{}
}

// countAndTest returns how many records some cells hold, and whether having accepts their row.
func (m *Maker) countAndTest(key []byte, sets crdt.Sets, cells [][]byte) (records uint64, shown bool, err error) {
	if m.Having == nil || len(cells) == 0 {
		for _, cell := range cells {
			n, _, _, err := crdt.CellHead(cell)
			if err != nil {
				return 0, false, fmt.Errorf("make rows: %w", err)
			}
			records += n
		}
		return records, records > 0, nil
	}
	span := Everything()
	span.Hidden, span.Lenient = true, !m.FiresWithheld
	if m.FiresWithheld {
		span.Withheld = func(Withheld) { shown = true }
	}
	var k *walk
	k = m.newWalk(span, func(*Row) error { shown = shown || !k.filtered; return nil })
	if m.hasSets() {
		total, err := totalOf(sets, cells)
		if err != nil {
			return 0, false, fmt.Errorf("make rows: %w", err)
		}
		cells, k.counts = [][]byte{total.Cell}, total.Counts
	}
	sum := crdt.NewCell(k.schema)
	for _, cell := range cells {
		if err := k.fold(sum, cell); err != nil {
			return 0, false, err
		}
	}
	err = k.make(crdt.MinTime, crdt.MaxTime, key, sum)
	return sum.Records, shown, err
}

// totalOf adds up sets and at least one cell. It counts their sets without decoding them into hash tables.
func totalOf(sets crdt.Sets, cells [][]byte) (_ *crdt.Total, err error) {
	sum := cells[0]
	for _, cell := range cells[1:] {
		if sum, err = crdt.MergeCells(nil, sum, cell); err != nil {
			return nil, err
		}
	}
	return sets.TotalWith(sum)
}
