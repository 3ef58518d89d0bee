package rows

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// Fires reports whether a key's row of a global window is to be sent, or retracted, because a cell is added to its stored ones.
// A row that many slots make always is: to judge it, every replica would have to read them all for each command.
func (m *Maker) Fires(slot crdt.Slot, added []byte, lookup keyspace.Lookup) (bool, error) {
	if !m.firingReadsCells() {
		return true, nil
	}
	count := max(m.Trigger.Count, 1)
	cells, err := lookup(slot)
	if err != nil {
		return false, err
	}
	before, shown, err := m.countAndPass(slot.Key, cells)
	if err != nil {
		return false, err
	}
	after, shows, err := m.countAndPass(slot.Key, append(cells, added))
	if shows {
		return after/count > before/count, err
	}
	return shown && before >= count, err
}

func (m *Maker) firingReadsCells() bool {
	return (m.Trigger.Count > 1 || m.Having != nil) && m.Slots == plan.Keys{}
}

// countAndPass returns how many records some cells hold, and whether having passes their row.
func (m *Maker) countAndPass(key []byte, cells [][]byte) (records uint64, shown bool, err error) {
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
	k := m.newWalk(Everything(), func(*Row) error { shown = true; return nil })
	if m.hasSets() {
		total, err := totalOf(cells)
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

// totalOf adds up at least one cell. It counts their sets without decoding them into hash tables.
func totalOf(cells [][]byte) (_ *crdt.Total, err error) {
	sum := cells[0]
	for _, cell := range cells[1:] {
		if sum, err = crdt.MergeCells(nil, sum, cell); err != nil {
			return nil, err
		}
	}
	return crdt.Sets{}.TotalWith(sum)
}
