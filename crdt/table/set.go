package table

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// Set is an observed-remove set: the inserts that are in it, and which inserts it has ever seen. An insert that was seen
// and is not in it was removed, so removals leave nothing behind.
type Set struct {
	seen     ids
	elements list[element, []ID] // inserts by element, ascending, never empty
}

type element string

// Compare orders elements by bytes.
func (e element) Compare(f element) int { return strings.Compare(string(e), string(f)) }

// Elements returns the elements in order.
func (s *Set) Elements() []string {
	return lists.Map(s.elements, func(p pair[element, []ID]) string { return string(p.key) })
}

// Inserts returns the inserts that hold an element in the set, ascending: what an operation says it has observed. Empty
// means that the element is not in the set.
func (s *Set) Inserts(of []byte) []ID {
	inserts, _ := s.elements.get(element(of))
	return slices.Clone(inserts)
}

// Apply implements Value.
func (s *Set) Apply(o *Op) bool {
	of := element(o.Data)
	inserts, _ := s.elements.get(of)
	kept := without(inserts, o.Observed)
	dropped, unseen := len(inserts)-len(kept), 0
	for _, id := range o.Observed {
		if s.seen.add(id) {
			unseen++
		}
	}
	added := o.Kind == Insert && s.seen.add(o.ID)
	if added {
		kept = append(slices.Clip(kept), o.ID)
		slices.SortFunc(kept, ID.Compare)
	}
	if len(kept) > 0 {
		s.elements.set(of, kept)
	} else if i, ok := s.elements.find(of); ok {
		s.elements = slices.Delete(s.elements, i, i+1)
	}
	changed := added || dropped+unseen > 0
	if dropped+unseen < len(o.Observed) { // removed earlier; or inserts of another element, if the client is wrong
		changed = s.drop(func(_ element, id ID) bool { return containsID(o.Observed, id) }) || changed
	}
	return changed
}

// drop takes inserts out, and reports whether there were any.
func (s *Set) drop(gone func(element, ID) bool) bool {
	dropped := false
	s.elements.filter(func(of element, inserts *[]ID) bool {
		here := func(id ID) bool { return gone(of, id) }
		if slices.ContainsFunc(*inserts, here) {
			*inserts = slices.DeleteFunc(slices.Clone(*inserts), here)
			dropped = true
		}
		return len(*inserts) > 0
	})
	return dropped
}

// Join implements Value. An insert stays where both hold it or one has never seen it.
func (s *Set) Join(other Value) bool {
	o := other.(*Set)
	dropped := s.drop(func(of element, id ID) bool {
		if !o.seen.has(id) {
			return false
		}
		theirs, _ := o.elements.get(of)
		return !containsID(theirs, id)
	})
	added := s.elements.join(o.elements, func(_ element, ours *[]ID, theirs []ID) bool {
		all := slices.Clip(*ours)
		for _, id := range theirs {
			if !s.seen.has(id) {
				all = append(all, id)
			}
		}
		if len(all) == len(*ours) {
			return false
		}
		slices.SortFunc(all, ID.Compare)
		*ours = all
		return true
	})
	return s.seen.join(&o.seen) || dropped || added
}

func containsID(sorted []ID, id ID) bool {
	_, found := slices.BinarySearchFunc(sorted, id, ID.Compare)
	return found
}

// without returns the ids that are not among sorted ones, and leaves both as they are.
func without(ids, sorted []ID) []ID {
	if len(sorted) == 0 {
		return ids
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id ID) bool { return containsID(sorted, id) })
}

// Fold implements Value.
func (s *Set) Fold(k *Sessions) { s.seen.fold(k) }

// Empty implements Value.
func (s *Set) Empty(floor int64) bool {
	return len(s.elements) == 0 && len(s.seen.sessions) == 0 && s.seen.floor <= floor
}

// Append implements Value.
func (s *Set) Append(b []byte) []byte {
	b = s.seen.appendTo(append(b, version, kindSet))
	b = binary.AppendUvarint(b, uint64(len(s.elements)))
	for _, p := range s.elements {
		b = appendIDs(wire.AppendBytes(b, p.key), p.value)
	}
	return b
}

func (r *reader) set() *Set {
	r.head(version, kindSet)
	s := &Set{seen: r.ids()}
	var spare []ID // most elements have one insert, and share an allocation
	s.elements = readElements(r, func() []ID {
		var inserts []ID
		if len(r.B) > 0 && r.B[0] == 1 {
			if r.Byte(); len(spare) == 0 {
				spare = make([]ID, 1+min(len(r.B)/leastElement, 255))
			}
			spare[0] = r.id()
			inserts, spare = spare[:1:1], spare[1:]
		} else {
			inserts = r.idList(len(r.B))
		}
		if len(inserts) == 0 {
			r.Fail("an element that nothing inserted")
		}
		for _, id := range inserts {
			if !s.seen.has(id) {
				r.Fail("insert %s not seen", id)
			}
		}
		return inserts
	})
	return s
}

// leastElement is the fewest bytes that an encoded element takes.
const leastElement = 10

// readElements reads a sorted list of elements, each followed by a value.
func readElements[V any](r *reader, value func() V) list[element, V] {
	n := r.Size()
	l := make(list[element, V], 0, min(n, len(r.B)/leastElement)+1) // and room for an insert
	text := string(r.B)                                             // one copy for all elements
	var last element
	for i := 0; i < n && !r.Failed(); i++ {
		size := len(r.Bytes(MaxElement))
		end := len(text) - len(r.B)
		e := element(text[end-size : end])
		if i > 0 && last >= e {
			r.Fail("elements out of order")
			break
		}
		last = e
		l = append(l, pair[element, V]{e, value()})
	}
	return l
}
