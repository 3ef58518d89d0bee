package decode

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// MaxItems bounds the elements of an array that is exploded.
const MaxItems = 10_000

const tooManyItems = "an array of more than 10000 elements"

// Items holds the wanted fields of each element of the one array whose elements are wanted (schema.Each). Call Clear before
// decoding into a row that has some.
type Items struct {
	Slots  []int // of the fields of an element
	N      int
	values []crdt.Value
	states []State
}

// Clear drops the elements.
func (t *Items) Clear() { t.N, t.values, t.states = 0, t.values[:0], t.states[:0] }

// Had reports whether any element has the field of a slot.
func (t *Items) Had(slot int) bool {
	for i := slices.Index(t.Slots, slot); i >= 0 && i < len(t.states); i += len(t.Slots) {
		if t.states[i] != Absent {
			return true
		}
	}
	return false
}

// keepItem moves the fields of the element that was just decoded to Items. It reports whether there was room.
func (r *Row) keepItem() bool {
	t := &r.Items
	if t.N == MaxItems {
		return false
	}
	for _, s := range t.Slots {
		t.values, t.states = append(t.values, r.Values[s]), append(t.states, r.States[s])
	}
	r.drop(t.Slots)
	t.N++
	return true
}

// LoadItem puts the fields of element i into the row.
func (r *Row) LoadItem(i int) {
	t := &r.Items
	for k, s := range t.Slots {
		r.Values[s], r.States[s] = t.values[i*len(t.Slots)+k], t.states[i*len(t.Slots)+k]
	}
}

// occurrences returns how often a row has a field: once, or once for each element.
func (r *Row) occurrences(slot int) int {
	if slices.Contains(r.Items.Slots, slot) {
		return r.Items.N
	}
	return 1
}

// at returns one of the occurrences of a field.
func (r *Row) at(slot, i int) (*crdt.Value, *State) {
	t := &r.Items
	if k := slices.Index(t.Slots, slot); k >= 0 {
		return &t.values[i*len(t.Slots)+k], &t.states[i*len(t.Slots)+k]
	}
	return &r.Values[slot], &r.States[slot]
}

// drop makes fields absent.
func (r *Row) drop(slots []int) {
	for _, s := range slots {
		r.Values[s], r.States[s] = crdt.Value{}, Absent
	}
}

// list notes that a field is the array whose elements are wanted.
func (r *Row) list(slot int) {
	r.Values[slot], r.States[slot] = crdt.Unusable(anArray), List
	r.Items.Clear()
}

// items is array for the one whose elements are wanted.
func (d *JSON) items(b []byte, i int, n *node, depth int) int {
	if depth > maxDepth {
		return d.fail(i, tooDeep)
	}
	d.row.list(n.slot)
	if i = skipSpace(b, i); i < len(b) && b[i] == ']' {
		return i + 1
	}
	for {
		if i = d.value(b, i, n.item, depth); i < 0 {
			return -1
		}
		if !d.row.keepItem() {
			return d.fail(i, tooManyItems)
		}
		i = skipSpace(b, i)
		switch {
		case i < len(b) && b[i] == ',':
			i++
		case i < len(b) && b[i] == ']':
			return i + 1
		default:
			return d.fail(i, "a comma or closing bracket expected")
		}
	}
}
