package inherit

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// sweepItems is how many values precede those of a row that sweeps can void.
const sweepItems = 2

// patching is a Match's extra state if the new input is a table whose updates may leave values out.
type patching struct {
	*plan.Patching
	items      []recipe // its values, and then its operands
	conditions []condition
	// resolves says that a reader would evaluate something of a version with gaps that the converted version lacks the fields for.
	resolves bool
}

// planPatches finds the recipes of the new input's operands. Only these may use the old operands, which not every version has.
func (m *Match) planPatches(known facts) {
	m.patcher = rows.NewPatcher(m.old.stage, m.old.index)
	changed := m.new.stage.Patching(m.new.index)
	if changed == nil {
		return
	}
	field := func(slot int) *expr.Node { return &expr.Node{Op: expr.Field, Slot: slot} }
	old := m.old.stage.Patching(m.old.index)
	m.differs = m.differs || old == nil || old.MarksFiltered != changed.MarksFiltered
	for i := 0; old != nil && i < len(old.Operands); i++ {
		m.learn(known, field(old.Operands[i]), itemFact(len(old.Kept)+i))
	}
	m.patching = &patching{Patching: changed, items: slices.Clone(m.values)}
	complete := len(m.Additions) == 0
	for _, slot := range changed.Operands {
		f, ok := known[m.new.fingerprint(field(slot))]
		if !ok {
			f, complete = constant(crdt.Null()), false
		}
		value := m.new.typed(field(slot), f).value
		m.patching.items = append(m.patching.items, recipe{reads: []int{f.item}, eval: func(s stored) (crdt.Value, error) { return value(s), nil }})
	}
	m.planConditions(old, known)
	complete = complete && !slices.ContainsFunc(m.patching.conditions, func(c condition) bool { return len(c.missing) > 0 || (c.Joint && m.differsInItems()) })
	m.patching.resolves = !complete && (m.new.Where != nil || slices.Contains(changed.Mixed, true))
}

// convertVersion converts a version of a table's row. It keeps its place among the others, and is a delete if the new filter rejects it.
func (s *slotRecords) convertVersion(name, encoded []byte, cell record.Cell) error {
	var old crdt.Patch
	if err := cell.ReadPatch(&old); err != nil {
		return err
	}
	var head []byte
	if s.old.FollowsSweeps && len(old.Items) >= sweepItems {
		head, old.Items = crdt.AppendValues(nil, old.Items[:sweepItems]...), old.Items[sweepItems:]
	}
	failed, filterFails := old.TakeFailures()
	exists := !rows.Deletes(&cell) || cell.Patch != nil // though the old filter may reject it
	passed, err := s.resolve(&cell, &old)
	if err != nil {
		return err
	}
	hasValues := !rows.Deletes(&cell) || len(old.Items) > 0
	if !rows.Deletes(&cell) && !s.defersFilter(&old) {
		passes, err := s.passes(stored{s.key, old.Items})
		s.failed(err)
		filterFails = filterFails || err != nil || (!passes && len(failed) > 0) // the filter may have read a failed value
		if !passes && !filterFails {
			rows.MakeDelete(&cell)
		}
	}
	if filterFails && !s.new.MarksFailures && !rows.Deletes(&cell) {
		rows.MakeDelete(&cell)
	}
	cell.Patch, cell.Values = nil, nil
	if !rows.Deletes(&cell) || (hasValues && s.patching != nil && s.patching.KeepsFiltered) {
		patch := s.convertPatch(&old, passed, failed)
		if filterFails && !rows.Deletes(&cell) {
			s.failFilter(patch)
		}
		if rows.Deletes(&cell) && s.patching.Withholds {
			patch.Time, patch.Offset = cell.Time, cell.Offset
			s.patching.Withhold(patch)
		}
		cell.SetPatch(patch)
	}
	if exists && rows.Deletes(&cell) && cell.Patch == nil && s.patching != nil && s.patching.MarksFiltered {
		cell.Patch = crdt.EmptyPatchHeader()
	}
	cell.Values = append(head, cell.Values...)
	if s.new.Truncates() {
		rows.MovePlace(&cell, s.new.index)
	}
	converted, err := withSpanOf(encoded, cell.AppendTo(nil, s.new.stage.Schema()), cell.Copies)
	s.emit(s.versionName(name), converted)
	return err
}

// convertTruncate returns what the slot of a truncate becomes. That of another input is left to its own Match.
func (m *Match) convertTruncate(key rows.TruncateKey, encoded []byte) ([]crdt.Delta, error) {
	if key.Input != m.old.index {
		return nil, nil
	}
	var cell record.Cell
	if err := cell.Read(encoded); err != nil {
		return nil, err
	}
	key.Input = m.new.index
	rows.MovePlace(&cell, key.Input)
	converted, err := withSpanOf(encoded, cell.AppendTo(nil, m.new.stage.Schema()), cell.Copies)
	return []crdt.Delta{{Slot: crdt.Slot{Time: rows.SweepsTime, Key: key.AppendTo([]byte(m.new.stage.Prefix))}, Cell: converted}}, err
}

// resolve gives a version with gaps its final values, and takes the gaps away, unless a reader of the new input can do that. It reports
// whether the old input has the version as a row.
func (s *slotRecords) resolve(cell *record.Cell, p *crdt.Patch) (passed bool, err error) {
	if len(p.Gaps) == 0 {
		return !rows.Deletes(cell), nil
	}
	resolved := *cell
	certainty, err := s.patcher.Resolve(&resolved)
	if err != nil {
		return false, err
	}
	if s.patching != nil && (!s.patching.resolves || p.Open() != nil || rows.Deletes(cell) || certainty >= rows.Unknown) {
		return !rows.Deletes(&resolved), nil
	}
	*cell = resolved
	values, err := cell.AppendValues(nil)
	copy(p.Items, values)
	p.Gaps = nil
	return !rows.Deletes(cell), err
}

// defersFilter reports whether the new filter reads a gap, and so is left to the reader.
func (s *slotRecords) defersFilter(old *crdt.Patch) bool {
	return s.patching != nil && slices.ContainsFunc(s.patching.conditions, func(c condition) bool { return gapOf(old, c.recipe) != nil })
}

// gapOf returns a gap among the items that a recipe reads, or nil.
func gapOf(p *crdt.Patch, r recipe) *crdt.Gap {
	for _, item := range r.reads {
		if g := p.Gap(item); g != nil {
			return g
		}
	}
	return nil
}

// convertPatch computes the new items. One that is made of a gap is a gap too, and one that is made of a failed item has failed.
func (s *slotRecords) convertPatch(old *crdt.Patch, passed bool, failed []int) *crdt.Patch {
	out, recipes := &crdt.Patch{}, s.values
	if s.patching != nil {
		recipes = slices.Clone(s.patching.items)
		for _, c := range s.patching.conditions {
			recipes = append(recipes, c.outcome(passed))
		}
		out.Operands = len(recipes) - len(s.values)
	}
	own := stored{s.key, slices.Clone(old.Items)} // as the version's record had them
	for _, g := range old.Gaps {
		own.items[g.Item] = g.Fallback
	}
	for i, r := range recipes {
		v, err := r.kept(own)
		if gap := gapOf(old, r); gap != nil && !s.patching.Mixed[i] {
			g := *gap
			g.Item, g.Fallback = i, v
			out.Gaps = append(out.Gaps, g)
			v, err = r.kept(stored{s.key, old.Items})
		}
		s.failed(err)
		out.Items = append(out.Items, v)
		fails := (err != nil && gapOf(old, r) == nil) || slices.ContainsFunc(r.reads, func(item int) bool { return slices.Contains(failed, item) })
		if fails && s.new.MarksFailures {
			out.Fail(i)
		}
	}
	return out
}

// failFilter notes in a converted version that the filter fails.
func (s *slotRecords) failFilter(p *crdt.Patch) {
	if s.patching == nil {
		p.FailFilter(len(s.values))
	} else {
		p.FailFilter(len(s.patching.items))
	}
}

// withSpanOf gives the cell of some versions the span of another, of which a record.Cell has only the end.
func withSpanOf(original, converted []byte, versions uint64) ([]byte, error) {
	if versions == 1 {
		return converted, nil
	}
	from, err := crdt.DecodeCell(original)
	if err != nil {
		return nil, err
	}
	to, err := crdt.DecodeCell(converted)
	if err != nil {
		return nil, err
	}
	to.First = from.First
	return to.AppendTo(nil), nil
}

// versionName returns the name of a version's new slot. Only in a regular join does it begin with its input.
func (m *Match) versionName(name []byte) []byte {
	if m.old.isLookedUp() {
		return name
	}
	if m.old.stage.Join() != nil {
		name = record.AfterHead(name)
	}
	if m.new.stage.Join() != nil {
		name = append(record.AppendHead(nil, m.new.index, 0), name...)
	}
	return name
}
