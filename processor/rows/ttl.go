package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// ExpiryOf returns the least horizon that drops a slot which a topic has given. With a ttl that goes by the time of its events.
func ExpiryOf(p *plan.Plan, stored crdt.Slot) int64 {
	if p.TTL == 0 {
		return stored.Time
	}
	if _, in, time := inputOf(p, stored); in != nil && !in.Table {
		return p.ExpiryOfEvent(in, time)
	}
	return stored.Time
}

// inputOf returns the stage and the input of a stored slot, and the time in its name. in is nil for a slot that never expires.
func inputOf(p *plan.Plan, stored crdt.Slot) (stage *plan.Stage, in *plan.Input, time int64) {
	stage, key := p.CutPrefix(stored.Key)
	if stage == nil || stored.Time == SweepsTime || (stored.Time == VersionsTime && stage.Needs().Versions) {
		return nil, nil, 0
	}
	if stage.Join() == nil && stage.Inputs[0].Table { // its names are hashes
		return stage, &stage.Inputs[0], 0
	}
	if p.TTL > 0 && stage.TTL == 0 && !stage.Keys().Named { // its aggregates are for all time, and have no names
		return nil, nil, 0
	}
	_, name := record.Cut(key)
	input, time := record.Head(name)
	if name == nil || input < 0 || input >= len(stage.Inputs) {
		return nil, nil, 0
	}
	return stage, &stage.Inputs[input], time
}

// Expired reports whether a horizon has passed the events of a stored slot, or the delete that it holds. The job must be one that Expires.
func Expired(p *plan.Plan, horizon int64, stored crdt.Slot, cell []byte) bool {
	stage, in, time := inputOf(p, stored)
	switch {
	case in == nil:
		return false
	case p.ExpiresByClock(): // a later version of another job's row could bring it back
		return stage.Expiry() != nil && !in.UniqueRows && passedByClock(stage.Expiry(), horizon, cell)
	case !in.Table:
		return p.TTL > 0 && p.ExpiryOfEvent(in, time) <= horizon
	}
	var c record.Cell
	return plan.HasOwnTimes(in) && c.Read(cell) == nil && Deletes(&c) && max(c.Since, ^c.Time) <= horizon
}

// passedByClock reports whether the record in a cell has expired.
func passedByClock(e *plan.Expiry, horizon int64, cell []byte) bool {
	var c record.Cell
	if c.Read(cell) != nil {
		return false
	}
	var few [8]crdt.Value
	values, err := crdt.DecodeValues(few[:0], c.Values)
	return err == nil && e.Column < len(values) && e.Passed(values[e.Column], horizon)
}

// DropsDeletes reports whether a stored slot belongs to a table whose deletes expire.
func DropsDeletes(p *plan.Plan, stored crdt.Slot) bool {
	_, in, _ := inputOf(p, stored)
	return p.DropsDeletes() && in != nil && in.Table && !in.Clock && plan.HasOwnTimes(in)
}

// HoldsDelete is Deletes for a table's encoded cell.
func HoldsDelete(cell []byte) bool {
	var c record.Cell
	return c.Read(cell) == nil && Deletes(&c)
}

// undated gives the slices of a key under that key. They follow each other, as the cells of origins do.
type undated struct{ Stream }

// Slot implements Stream.
func (u undated) Slot() crdt.Slot {
	slot := u.Stream.Slot()
	slot.Key, _ = record.Cut(slot.Key)
	return slot
}

// unexpired is Trimmed for a job that Expires.
type unexpired struct {
	Cursor
	plan    *plan.Plan
	horizon int64
	cell    []byte
}

func (u *unexpired) Next() bool              { return u.Cursor.Next() && u.skip() }
func (u *unexpired) SeekGE(s crdt.Slot) bool { return u.Cursor.SeekGE(s) && u.skip() }

func (u *unexpired) skip() bool {
	for Expired(u.plan, u.horizon, u.Slot(), u.Cursor.Cell()) {
		if !u.Cursor.Next() {
			return false
		}
	}
	return true
}

// Cell leaves out what a version may have inherited from an expired delete: one region drops that before its row comes again, and another not.
func (u *unexpired) Cell() []byte {
	var c record.Cell
	stage, in, _ := inputOf(u.plan, u.Slot())
	if in == nil || !in.Table || !u.plan.DropsDeletes() || c.Read(u.Cursor.Cell()) != nil {
		return u.Cursor.Cell()
	}
	c.Copies, c.Patch = 1, nil
	c.Since = max(c.Since, u.horizon)
	u.cell = c.AppendTo(u.cell[:0], stage.Schema())
	return u.cell
}
