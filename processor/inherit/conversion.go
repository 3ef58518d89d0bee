package inherit

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Conversion turns the state of one plan into that of another. Converting two cells and merging them gives what merging and then
// converting does. It is not safe for concurrent use.
type Conversion struct {
	// Failures counts the stored records on which an expression of the new plan has failed. As in a replay, such an event does not count,
	// and such a row of a table is withheld; see plan.Input.MarksFailures.
	Failures int

	old, new *plan.Plan
	groups   [][]*Match // those of one share their cells
}

// ErrMisfit says that a plan can't take the state that it was told to.
var ErrMisfit = errors.New("internal error: the state of the job's previous version does not fit its new one")

// NewConversion returns that between two plans. inputs is as in plan.Predecessor. It fails with ErrMisfit.
func NewConversion(old, changed *plan.Plan, inputs []int) (*Conversion, error) {
	c := &Conversion{old: old, new: changed}
	for to, from := range inputs {
		if from == plan.NoInput {
			continue
		}
		if from < 0 || from >= len(old.Sources()) || to >= len(changed.Sources()) {
			return nil, fmt.Errorf("%w: there is no input %d, or no input %d", ErrMisfit, from, to)
		}
		m := match(old, changed, from, to)
		if m.Fit == None {
			return nil, fmt.Errorf("%w: topic %s: %s", ErrMisfit, m.new.Topic, m.Why)
		}
		if i := slices.IndexFunc(c.groups, func(group []*Match) bool { return group[0].SharesCells(m) }); i >= 0 {
			c.groups[i] = append(c.groups[i], m)
		} else {
			c.groups = append(c.groups, []*Match{m})
		}
	}
	return c, nil
}

func (c *Conversion) failed(err error) {
	if err != nil {
		c.Failures++
	}
}

// Append appends what a stored slot of the old plan becomes, in any order. That shares no bytes with it.
func (c *Conversion) Append(out []crdt.Delta, slot crdt.Slot, cell []byte) ([]crdt.Delta, error) {
	stage, key := c.old.CutPrefix(slot.Key)
	if stage == nil {
		return nil, fmt.Errorf("%w: a state entry belongs to no stage", crdt.ErrKey)
	}
	slot.Key = key
	for _, group := range c.groups {
		if group[0].old.stage != stage {
			continue
		}
		converted, err := c.convert(group, slot, cell)
		if err != nil {
			return nil, fmt.Errorf("convert the state of topic %s: %w", group[0].old.Topic, err)
		}
		out = append(out, converted...)
	}
	return out, nil
}

// convert takes a slot without its stage's prefix.
func (c *Conversion) convert(group []*Match, slot crdt.Slot, cell []byte) ([]crdt.Delta, error) {
	m := group[0]
	moved := crdt.Slot{Time: slot.Time, Class: slot.Class, Key: slices.Concat([]byte(m.new.stage.Prefix), slot.Key)}
	if key, ok := rows.TruncateIn(slot); ok {
		return m.convertTruncate(key, cell)
	}
	if m.old.FollowsSweeps && slot.Time == rows.SweepsTime { // it does not say whose it is, and another input's voids nothing
		var sweep record.Cell
		err := sweep.Read(cell)
		return []crdt.Delta{{Slot: moved, Cell: sweep.AppendTo(nil, m.new.stage.Schema())}}, err
	}
	if m.old.storesRecords() && (slot.Time == rows.SweepsTime || InputOf(m.old.stage, slot) != m.old.index) {
		return nil, nil
	}
	key, err := m.old.stage.Keys().Decode(slot.Key, len(m.old.Key), nil)
	if err != nil {
		return nil, err
	}
	if m.old.storesRecords() {
		userKey, name := record.Cut(slot.Key)
		s := slotRecords{Match: m, slot: slot, userKey: userKey, key: key, failed: c.failed}
		err := s.convert(name, cell)
		return s.out, err
	}
	converted, err := convertAccumulators(group, key, cell, c.failed)
	if converted == nil {
		return nil, err
	}
	return []crdt.Delta{{Slot: moved, Cell: converted}}, nil
}

// InOrder sorts converted cells as a command needs them, and merges those of one slot.
func InOrder(deltas []crdt.Delta) (merged []crdt.Delta, err error) {
	deltas = batch.Sorted(deltas)
	merged = deltas[:0]
	var sum crdt.Sum
	for next := 0; next < len(deltas); {
		d, first := deltas[next], next
		sum.Reset(d.Cell)
		for next++; next < len(deltas) && crdt.CompareSlots(deltas[next].Slot, d.Slot) == 0; next++ {
			if err := sum.Add(deltas[next].Cell); err != nil {
				return nil, err
			}
		}
		if next-first > 1 {
			d.Cell = slices.Clone(sum.Encoded())
		}
		merged = append(merged, d)
	}
	return merged, nil
}

// InputOf returns which input of a stage that stores records has made a slot, other than a sweep.
func InputOf(stage *plan.Stage, slot crdt.Slot) int {
	switch {
	case len(stage.Inputs) == 1:
		return 0
	case slot.Time == rows.VersionsTime && stage.Needs().Versions:
		return stage.Join().Table
	}
	_, name := record.Cut(slot.Key)
	input, _ := record.Head(name)
	return input
}

// Horizon returns the horizon that the new plan gets with state that has one.
func (c *Conversion) Horizon(old int64) int64 {
	for _, group := range c.groups {
		was := group[0].old
		dropsWindows := was.stage.Window.Kind != keyspace.Global && !c.old.Expires() && !c.new.Expires()
		dropsEvents := was.TTL > 0
		if dropsEvents && old != crdt.MinTime && !c.old.HasTTLsOf(c.new) {
			return c.new.HorizonOfAge(old + 1 + c.old.TTL)
		}
		dropsDeletes := was.Table && c.old.ForgetsDeletes && c.new.ForgetsDeletes
		byClock := c.old.ExpiresByClock() && c.new.ExpiresByClock()
		if dropsWindows || dropsEvents || dropsDeletes || byClock {
			return old
		}
	}
	return crdt.MinTime
}

// Point returns a point of one input as another has it. Their watermarks may trail the same events by different delays.
func Point(p crdt.Point, from, to *plan.Input) crdt.Point {
	if p.Watermark != crdt.MinTime && p.Watermark != crdt.MaxTime {
		p.Watermark += from.Bound - to.Bound
	}
	return p
}

// Points returns the old plan's points as those of the inputs that take their state. inputs is as in plan.Predecessor.
func Points(old, changed *plan.Plan, inputs []int, points crdt.Frontier) crdt.Frontier {
	out := crdt.Frontier{}
	for source, p := range points {
		for to, from := range inputs {
			if successor := source; from == int(source.Input) {
				successor.Input = uint16(to)
				out[successor] = Point(p, &old.Sources()[from], &changed.Sources()[to])
			}
		}
	}
	return out
}
