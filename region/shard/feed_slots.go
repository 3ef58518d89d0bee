package shard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

var (
	errNotHeld = errors.New("a stage of the job received a retraction for a value that it does not have. No action is needed: the upstream stage automatically resends all of its results")
	errTooWide = errors.New("a batch between two stages of a job replaces too much state at once; the upstream stage retries with smaller key ranges")
)

// maxReplaced bounds the bytes of slots that one Feed reads in order to replace some, with slotWeight more for each. Those of all feeding
// shards lie between each other, so the size of the command says nothing about that.
const maxReplaced, slotWeight = 24 << 20, 128

// slotEdit works out what a Feed does to a stage's slots. It goes through them once, in order.
type slotEdit struct {
	stored           *keyspace.Iter
	from             keyspace.ShardID
	deltas, subtract []crdt.Delta // those that are yet to come
	replaced, added  []crdt.Delta
	room             int       // bytes that may yet be read to replace
	grace            int       // by which a row with sorted slots may exceed the room
	row              crdt.Slot // the time and key of the row with which the room was used up; then of the one after it
}

// stageEdit is what a Feed does to a stage's slots above the horizon.
type stageEdit struct {
	replaced, added []crdt.Delta // the first are set or deleted
	// exchanges says that each replaced slot is one row. was then has those that existed before.
	exchanges bool
	was       []crdt.Delta
}

// editStage returns the edit of a Feed. One that only adds reads nothing.
func (a *applier) editStage(g *StageView, c *Feed, horizon int64) (edit stageEdit, err error) {
	if len(c.Replace) == 0 && g.edges[c.Edge-1].link.from.Kind == keyspace.Global && g.Spec.Keys().Named {
		was := above(c.Subtract, horizon)
		return stageEdit{replaced: exchangeRows(above(c.Deltas, horizon), was), exchanges: true, was: was}, nil
	}
	edit.replaced, edit.added, err = a.editSlots(g, c, horizon)
	if err == nil && g.Spec.Sorts {
		var counters []crdt.Delta
		counters, err = a.recount(g.FedBy(c.Edge), g.Spec, edit.replaced, edit.added)
		edit.replaced = append(edit.replaced, counters...)
	}
	return edit, err
}

// editSlots returns the slots that a Feed sets or deletes, and those that it adds to.
func (a *applier) editSlots(g *StageView, c *Feed, horizon int64) (replaced, added []crdt.Delta, err error) {
	e := slotEdit{from: c.From, deltas: above(c.Deltas, horizon), subtract: above(c.Subtract, horizon), room: cmp.Or(a.cfg.Replaced, maxReplaced)}
	e.grace = e.room
	if len(c.Replace) == 0 && g.edges[c.Edge-1].link.from.Kind == keyspace.Global && g.Spec.Sorts {
		e.exchangeSingles(func(slot crdt.Slot) bool { return namesItsRow(g.Spec.Schema(), slot) })
	}
	if len(c.Replace) == 0 && g.Spec.IsIndex() {
		e.exchangeSingles(plan.IsEntry)
	}
	if len(c.Replace) == 0 && len(e.subtract) == 0 {
		return e.replaced, e.deltas, nil
	}
	view, err := a.View()
	if err != nil {
		return nil, nil, err
	}
	e.stored, err = view.Iter(g.FedBy(c.Edge), horizon+1, crdt.MaxTime)
	if err != nil {
		return nil, nil, err
	}
	err = e.all(c.Replace, horizon)
	if failed := errors.Join(e.stored.Err(), e.stored.Close()); failed != nil {
		return nil, nil, failed
	}
	if errors.Is(err, errTooWide) {
		a.res.CutAt = new(e.row)
	}
	if err != nil {
		return nil, nil, err
	}
	return e.replaced, e.added, nil
}

// exchangeRows is editSlots for a select of a global stage. Each slot is made of one row, whose old and new version come together. So
// what a Feed adds is the whole slot, and what it only subtracts is gone: nothing has to be read.
func exchangeRows(deltas, subtract []crdt.Delta) []crdt.Delta {
	replaced := make([]crdt.Delta, 0, max(len(deltas), len(subtract)))
	for _, old := range subtract {
		for ; len(deltas) > 0 && crdt.CompareSlots(deltas[0].Slot, old.Slot) < 0; deltas = deltas[1:] {
			replaced = append(replaced, deltas[0])
		}
		if len(deltas) == 0 || crdt.CompareSlots(deltas[0].Slot, old.Slot) > 0 {
			replaced = append(replaced, crdt.Delta{Slot: old.Slot})
		}
	}
	return append(replaced, deltas...)
}

// exchangeSingles takes those changes of a global stage's rows out of the edit that need no read. Subtracting deletes a slot that is
// made of a single row. A cell that is subtracted and added again changes nothing.
func (e *slotEdit) exchangeSingles(isSingle func(crdt.Slot) bool) {
	if len(e.subtract) == 0 {
		return
	}
	var subtract []crdt.Delta
	deltas := make([]crdt.Delta, 0, len(e.deltas))
	for _, old := range e.subtract {
		for ; len(e.deltas) > 0 && crdt.CompareSlots(e.deltas[0].Slot, old.Slot) < 0; e.deltas = e.deltas[1:] {
			deltas = append(deltas, e.deltas[0])
		}
		returns := len(e.deltas) > 0 && crdt.CompareSlots(e.deltas[0].Slot, old.Slot) == 0
		switch {
		case returns && bytes.Equal(e.deltas[0].Cell, old.Cell):
			e.deltas = e.deltas[1:]
		case !returns && isSingle(old.Slot):
			e.replaced = append(e.replaced, crdt.Delta{Slot: old.Slot})
		default:
			subtract = append(subtract, old)
		}
	}
	e.deltas = append(deltas, e.deltas...)
	e.subtract = subtract
}

// namesItsRow reports whether a slot is a sorted one whose cell has the key of the row that gave it.
func namesItsRow(schema *crdt.Schema, slot crdt.Slot) bool {
	s, sorted := keyspace.CutSorted(slot.Key)
	if !sorted || s.Column >= len(schema.Ops) {
		return false
	}
	spec := schema.Ops[s.Column].Spec()
	return spec.Picks != aggregate.NoRecord || spec.Takes.Ranks()
}

// above returns the deltas that a horizon has not passed.
func above(deltas []crdt.Delta, horizon int64) []crdt.Delta {
	for len(deltas) > 0 && deltas[0].Slot.Time <= horizon {
		deltas = deltas[1:]
	}
	return deltas
}

func (e *slotEdit) all(ranges []SlotRange, horizon int64) error {
	for _, x := range ranges {
		if x.To <= horizon {
			continue
		}
		if x.From <= horizon {
			x.From, x.FromKey = horizon+1, nil
		}
		if err := e.change(x.beginsAfter); err != nil {
			return err
		}
		if err := e.replace(x); err != nil {
			return err
		}
	}
	return e.change(func(crdt.Slot) bool { return true })
}

// change subtracts and adds, as long as slots are within.
func (e *slotEdit) change(within func(crdt.Slot) bool) error {
	for ; len(e.subtract) > 0 && within(e.subtract[0].Slot); e.subtract = e.subtract[1:] {
		less := e.subtract[0]
		e.add(func(s crdt.Slot) bool { return crdt.CompareSlots(s, less.Slot) < 0 })
		var more []byte
		if len(e.deltas) > 0 && crdt.CompareSlots(e.deltas[0].Slot, less.Slot) == 0 {
			more, e.deltas = e.deltas[0].Cell, e.deltas[1:]
		}
		if !e.stored.SeekGE(less.Slot) || crdt.CompareSlots(e.stored.Slot(), less.Slot) != 0 {
			return errNotHeld
		}
		cell, err := exchange(e.stored.Cell(), less, more)
		if err != nil {
			return fmt.Errorf("%w: %w", errNotHeld, err)
		}
		if !bytes.Equal(cell, e.stored.Cell()) {
			e.replaced = append(e.replaced, crdt.Delta{Slot: less.Slot, Cell: cell})
		}
	}
	e.add(within)
	return nil
}

// add takes the next deltas as they are, as long as their slots are within.
func (e *slotEdit) add(within func(crdt.Slot) bool) {
	for ; len(e.deltas) > 0 && within(e.deltas[0].Slot); e.deltas = e.deltas[1:] {
		e.added = append(e.added, e.deltas[0])
	}
}

// exchange returns a cell without less and with more, which may be nil. It returns nil if no record is left.
func exchange(stored []byte, less crdt.Delta, more []byte) ([]byte, error) {
	if bytes.Equal(stored, less.Cell) { // so a select's row goes, too
		return more, nil
	}
	cell, err := crdt.DecodeCell(stored)
	if err != nil {
		return nil, err
	}
	if _, sorted := keyspace.CutSorted(less.Slot.Key); sorted {
		err = cell.SubtractRepeats(less.Cell)
	} else {
		err = cell.Subtract(less.Cell)
	}
	if err == nil && more != nil {
		err = cell.MergeEncoded(more)
	}
	if err != nil || cell.Records == 0 {
		return nil, err
	}
	return cell.AppendTo(nil), nil
}

// replace makes the deltas within a range all that the feeding shard has there. It writes only the slots that differ.
func (e *slotEdit) replace(x SlotRange) error {
	for ok := e.stored.SeekGE(crdt.Slot{Time: x.From, Key: x.FromKey}); ok && x.endsAfter(e.stored.Slot()); ok = e.stored.Next() {
		slot := e.stored.Slot()
		key, from, _ := keyspace.CutPart(slot.Key)
		if !e.mayRead(crdt.Slot{Time: slot.Time, Key: key}) {
			return errTooWide
		}
		if from != e.from {
			continue
		}
		e.add(func(s crdt.Slot) bool { return crdt.CompareSlots(s, slot) < 0 })
		switch {
		case len(e.deltas) > 0 && crdt.CompareSlots(e.deltas[0].Slot, slot) == 0:
			if !bytes.Equal(e.deltas[0].Cell, e.stored.Cell()) {
				e.replaced = append(e.replaced, e.deltas[0])
			}
			e.deltas = e.deltas[1:]
		default:
			slot.Key = bytes.Clone(slot.Key)
			e.replaced = append(e.replaced, crdt.Delta{Slot: slot})
		}
	}
	e.add(x.endsAfter)
	for len(e.subtract) > 0 && x.endsAfter(e.subtract[0].Slot) {
		e.subtract = e.subtract[1:]
	}
	return nil
}

// mayRead counts the stored slot, which is of a row. A row that has begun is read to its end, so that no reader sees half of it.
// Only sorted slots may be too many for that.
func (e *slotEdit) mayRead(row crdt.Slot) bool {
	had := e.room > 0
	e.room -= len(row.Key) + len(e.stored.Cell()) + slotWeight
	if e.room > 0 {
		return true
	}
	if _, sorted := keyspace.CutSorted(e.stored.Slot().Key); sorted && !had && e.room < -e.grace {
		e.row = crdt.Slot{Time: row.Time, Key: bytes.Clone(e.stored.Slot().Key)}
		return false
	}
	same := crdt.CompareSlots(row, e.row) == 0
	e.row = crdt.Slot{Time: row.Time, Key: bytes.Clone(row.Key)}
	return had || same
}
