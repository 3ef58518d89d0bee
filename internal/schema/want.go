package schema

import (
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/quoted"
)

// Each is the path element that means every element of an array. No field has this name.
const Each = ""

// Count ends a path to an array in place of Each, if only the number of its elements is wanted. No field has this name either.
const Count = "."

// Want is a field that a job reads, or a step on the path to such fields.
type Want struct {
	Name    string
	Path    string  // for messages
	Slot    int     // the number of the path that ends here; -1 if none does
	Members []*Want // sorted by name
	Item    *Want   // of each element
}

// NewWant returns the tree of the given paths, which must be distinct.
func NewWant(paths [][]string) *Want {
	root := &Want{Slot: -1}
	for slot, path := range paths {
		w := root
		for _, name := range path {
			w = w.grow(name)
		}
		if len(path) == 0 || path[len(path)-1] != Count {
			w.Slot = slot
		}
	}
	return root
}

func (w *Want) grow(name string) *Want {
	if name == Each || name == Count {
		if w.Item == nil {
			w.Item = &Want{Path: w.Path, Slot: -1}
		}
		return w.Item
	}
	i, found := slices.BinarySearchFunc(w.Members, name, func(m *Want, name string) int { return strings.Compare(m.Name, name) })
	if !found {
		w.Members = slices.Insert(w.Members, i, &Want{Name: name, Path: strings.TrimPrefix(w.Path+"."+name, "."), Slot: -1})
	}
	return w.Members[i]
}

// Nothing reports whether nothing is read at or below w.
func (w *Want) Nothing() bool { return w.Slot < 0 && w.Members == nil && w.Item == nil }

// Slots returns the slots at and below w.
func (w *Want) Slots() (slots []int) {
	if w.Slot >= 0 {
		slots = append(slots, w.Slot)
	}
	for _, m := range w.Members {
		slots = append(slots, m.Slots()...)
	}
	if w.Item != nil {
		slots = append(slots, w.Item.Slots()...)
	}
	return slots
}

// Find returns the types that a path can lead to, with unions expanded. If there are none, it returns how many names of the
// path were found, the types that these lead to, and the names of their fields.
func (t *Type) Find(path []string) (types []*Type, found int, names []string) {
	types = alternatives(nil, t)
	for i, name := range path {
		var next []*Type
		names = nil
		for _, t := range types {
			switch {
			case name == Each && t.Kind == Array, name != Each && t.ByName():
				next = alternatives(next, t.Items)
			case t.Within(name) != nil:
				within, _, _ := t.Find(t.Within(name))
				next = append(next, within...)
			case t.Kind == Record:
				for _, f := range t.Fields {
					if names = append(names, f.Name); f.Name == name {
						next = alternatives(next, f.Type)
					}
				}
			}
		}
		if len(next) == 0 {
			return types, i, names
		}
		types = next
	}
	return types, len(path), nil
}

// ByName reports whether t is a map with string keys.
func (t *Type) ByName() bool {
	return t.Kind == Map && (len(t.Fields) == 0 || t.Fields[0].Type.Kind == String)
}

func alternatives(list []*Type, t *Type) []*Type {
	for _, b := range t.Branches {
		list = alternatives(list, b)
	}
	if t.Kind == Union || slices.Contains(list, t) {
		return list
	}
	return append(list, t)
}

// Hash is the hash of a type or of a part of it. Jobs' meanings and points hold such hashes, so what goes into them must never change.
type Hash [16]byte

// Pinned returns the hash of all that a reader's type says about the wanted fields. Other fields, documentation and spelling are no part of it.
func (t *Type) Pinned(w *Want) Hash { return hasher{}.hash(t, w) }

type pinned struct {
	t *Type
	w *Want
}

// hasher caches what it has hashed: unions can reach one type by very many paths.
type hasher map[pinned]Hash

func (p hasher) hash(t *Type, w *Want) Hash {
	if h, ok := p[pinned{t, w}]; ok {
		return h
	}
	h := sha256.New()
	t.describe(h)
	write(h, "%q %q %t\n", t.Aliases, t.Fallback, t.ByName())
	for _, b := range t.Branches {
		fmt.Fprintf(h, "or %x\n", p.hash(b, w))
	}
	if t.Kind == Array && w.Item != nil {
		fmt.Fprintf(h, "each %x\n", p.hash(t.Items, w.Item))
	}
	for _, m := range w.Members {
		if t.Kind == Map {
			write(h, "%q %x\n", m.Name, p.hash(t.Items, m))
		} else if f := t.Field(m.Name); f != nil {
			write(h, "%q %q %q %d %t %d %x\n", f.Name, f.Aliases, f.spelled, f.Number, f.Optional, t.Rivals(f), p.hash(f.Type, m))
		}
	}
	p[pinned{t, w}] = Hash(h.Sum(nil))
	return p[pinned{t, w}]
}

// Rivals returns the numbers of the other fields of f's oneof, sorted.
func (t *Type) Rivals(f *Field) (numbers []int32) {
	if f.Oneof == 0 {
		return nil
	}
	for _, other := range t.Fields {
		if other.Oneof == f.Oneof && other.Number != f.Number {
			numbers = append(numbers, other.Number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// write adds a line with quoted texts to a hash.
func write(to io.Writer, format string, args ...any) {
	fmt.Fprint(to, quoted.Stable(fmt.Sprintf(format, args...)))
}

func (t *Type) describe(to io.Writer) {
	write(to, "%s %q %q %d %d %q %d\n", kindNames[t.Kind], t.Logical, t.Name, t.Size, t.Scale, t.Symbols, t.Numbers)
}

// Written returns the hash of all that a writer's type says about the bytes of its records.
func (t *Type) Written() Hash {
	h, seen := sha256.New(), map[*Type]int{t: 0}
	queue := []*Type{t}
	number := func(t *Type) int {
		if _, ok := seen[t]; !ok {
			seen[t], queue = len(queue), append(queue, t)
		}
		return seen[t]
	}
	for i := 0; i < len(queue); i++ {
		t := queue[i]
		t.describe(h)
		for _, f := range t.Fields {
			write(h, "%q %d %t %d %d\n", f.Name, f.Number, f.Optional, t.Rivals(&f), number(f.Type))
		}
		for _, b := range t.Branches {
			fmt.Fprintf(h, "or %d\n", number(b))
		}
		if t.Items != nil {
			fmt.Fprintf(h, "each %d\n", number(t.Items))
		}
	}
	return Hash(h.Sum(nil))
}
