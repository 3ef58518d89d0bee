package keyspace

import (
	"bytes"
	"iter"
	"slices"
)

// Names is a list of the ends of keys; see Writes.PutAll. It has the form in which a memtable keeps them. Its zero value is empty.
type Names struct {
	data     []byte
	summands []summand
	breaks   []int // the names that are not above the one before
}

// Grow makes room for some more names, which take so many bytes together.
func (n *Names) Grow(names, bytes int) {
	n.summands, n.data = slices.Grow(n.summands, names), slices.Grow(n.data, bytes)
}

// Add appends the name that consists of two parts. It must be shorter than 64 KiB.
func (n *Names) Add(head, rest []byte) {
	start, count := len(n.data), len(n.summands)
	n.data = append(append(n.data, head...), rest...)
	if count > 0 && bytes.Compare(n.data[n.summands[count-1].tail():start], n.data[start:]) >= 0 {
		n.breaks = append(n.breaks, count)
	}
	n.summands = append(n.summands, summandAt(start, len(n.data)-start)|replacing)
}

// Joined returns the bytes of all names.
func (n *Names) Joined() []byte { return n.data }

// All yields the names in the order in which they were added.
func (n *Names) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, s := range n.summands {
			if !yield(n.data[s.tail():s.cell()]) {
				return
			}
		}
	}
}

// folder is what a memtable holds of the small values below one prefix of PutAll. They lie in runs, as slots do: a name is the tail, and
// the value replaces older ones. It is all newer than the memtable's deletions of ranges.
type folder struct {
	prefix []byte
	runs   []run // oldest first
}

// folderOf returns the folder of a prefix, a new one if there is none. Folders are sorted by their prefixes.
func (m *metaTable) folderOf(prefix []byte) *folder {
	i, found := m.searchFolders(prefix)
	if !found {
		m.folders = slices.Insert(m.folders, i, folder{prefix: bytes.Clone(prefix)})
	}
	return &m.folders[i]
}

func (m *metaTable) searchFolders(key []byte) (place int, found bool) {
	return slices.BinarySearchFunc(m.folders, key, func(f folder, key []byte) int { return bytes.Compare(f.prefix, key) })
}

// setAll keeps the names, and copies its other arguments. It returns by how many bytes the memtable has grown.
func (m *metaTable) setAll(prefix []byte, names *Names, value []byte) int64 {
	f, start := m.folderOf(prefix), 0
	older := len(f.runs)
	all := run{data: names.data, summands: names.summands, value: append([]byte{}, value...)}
	for _, end := range names.breaks {
		f.runs, start = appendPart(f.runs, &all, start, end), end
	}
	f.runs = appendPart(f.runs, &all, start, len(all.summands))
	return sizeOfNames(f.runs[older:])
}

// sizeOfNames returns about how many bytes some runs of a folder take.
func sizeOfNames(runs []run) (size int64) {
	for i := range runs {
		names := runs[i].summands
		size += int64(runBytes + names[len(names)-1].cell() - names[0].tail() + 8*len(names))
	}
	return size
}

// folderBytes returns sizeOfNames of all folders.
func (m *metaTable) folderBytes() (size int64) {
	for i := range m.folders {
		size += sizeOfNames(m.folders[i].runs)
	}
	return size
}

// named returns a copy of a key's value, if a folder has it.
func (m *metaTable) named(key []byte) (value []byte, ok bool) {
	i, found := m.searchFolders(key)
	if !found {
		i--
	}
	if i < 0 || !bytes.HasPrefix(key, m.folders[i].prefix) {
		return nil, false
	}
	name := key[len(m.folders[i].prefix):]
	for _, r := range slices.Backward(m.folders[i].runs) {
		if at := r.place(name); at >= 0 {
			return bytes.Clone(r.cell(at)), true
		}
	}
	return nil, false
}

// below returns how many keys of one of the folder's runs are below a bound.
func (f *folder) below(r *run, bound []byte) int {
	if name, ok := bytes.CutPrefix(bound, f.prefix); ok {
		return r.search(name)
	}
	if bytes.Compare(bound, f.prefix) < 0 {
		return 0
	}
	return len(r.summands)
}

// mayHave reports whether a key of the folder can be in [from, to).
func (f *folder) mayHave(from, to []byte) bool {
	return bytes.Compare(f.prefix, to) < 0 && (bytes.Compare(from, f.prefix) <= 0 || bytes.HasPrefix(from, f.prefix))
}

// appendPart appends the summands [i, j) of a folder's run, unless there are none.
func appendPart(runs []run, r *run, i, j int) []run {
	if i >= j {
		return runs
	}
	return append(runs, run{data: r.data, summands: r.summands[i:j], value: r.value})
}

// deleteNames removes the folders' keys in [from, to), and returns how many bytes that frees.
func (m *metaTable) deleteNames(from, to []byte) (freed int64) {
	for i := range m.folders {
		f := &m.folders[i]
		if !f.mayHave(from, to) {
			continue
		}
		var left []run
		for j := range f.runs {
			r := &f.runs[j]
			first := f.below(r, from)
			left = appendPart(appendPart(left, r, 0, first), r, max(first, f.below(r, to)), len(r.summands))
		}
		freed += sizeOfNames(f.runs) - sizeOfNames(left)
		f.runs = left
	}
	m.folders = slices.DeleteFunc(m.folders, func(f folder) bool { return len(f.runs) == 0 })
	return freed
}

// addNames adds the keys in [from, to) that the folders of a newer table have.
func (m *metaTable) addNames(newer *metaTable, from, to []byte) {
	for i := range newer.folders {
		f := &newer.folders[i]
		if !f.mayHave(from, to) {
			continue
		}
		var parts []run
		for j := range f.runs {
			r := &f.runs[j]
			parts = appendPart(parts, r, f.below(r, from), f.below(r, to))
		}
		if parts != nil {
			own := m.folderOf(f.prefix)
			own.runs = append(own.runs, parts...)
		}
	}
}

// each calls visit with the last thing that a frozen memtable did to each key, in order. The key is valid during the call.
func (m *metaTable) each(visit func(key, value []byte, deleted bool) error) error {
	ops := m.inOrder()
	visitOps := func(n int) (err error) {
		for ; n > 0 && err == nil; n, ops = n-1, ops[1:] {
			err = visit(ops[0].keyBytes(), ops[0].value, ops[0].deleted)
		}
		return err
	}
	var key []byte
	for _, f := range m.folders {
		if err := visitOps(len(ops) - len(opsFrom(ops, f.prefix))); err != nil {
			return err
		}
		err := eachSum(f.runs, func(name []byte, o operand) error {
			key = append(append(key[:0], f.prefix...), name...)
			return visit(key, o.cell, false)
		})
		if err != nil {
			return err
		}
	}
	return visitOps(len(ops))
}
