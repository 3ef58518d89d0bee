package query

import (
	"cmp"
	"container/heap"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/times"
)

// sortKey is one entry of ORDER BY.
type sortKey struct {
	value                  int // its index in the row
	descending, nullsFirst bool
	micros                 bool // it is a time that may have them
}

func (k sortKey) compare(a, b crdt.Value) int {
	c := crdt.Compare(a, b) // null is least
	if k.micros {
		c = times.Compare(a.Text(), b.Text())
	}
	if null := a.IsNull() || b.IsNull(); null && !k.nullsFirst || !null && k.descending {
		return -c
	}
	return c
}

// numbered is a row with its place in the scan. That orders equal rows, so pages of an unchanged relation neither overlap nor leave gaps.
type numbered struct {
	row    []crdt.Value
	number int64
}

func (n numbered) size() int { return int(unsafe.Sizeof(n)) + sizeOf(n.row) }

// sorter is the step of ORDER BY. Once it has as many rows as are wanted, they are a heap with the last one on top.
type sorter struct {
	keys   []sortKey
	most   int64 // OFFSET plus LIMIT
	memory *memory
	next   step
	rows   []numbered
	seen   int64
}

func (s *sorter) compare(a, b numbered) int {
	for _, k := range s.keys {
		if c := k.compare(a.row[k.value], b.row[k.value]); c != 0 {
			return c
		}
	}
	return cmp.Compare(a.number, b.number)
}

func (s *sorter) add(row []crdt.Value) error {
	s.seen++
	n := numbered{row, s.seen}
	if s.seen > s.most && s.compare(n, s.rows[0]) > 0 {
		return nil
	}
	n.row = clone(row)
	if s.seen > s.most {
		s.memory.give(s.rows[0].size())
		s.rows[0] = n
		heap.Fix(s, 0)
	} else {
		s.rows = append(s.rows, n)
	}
	if s.seen == s.most {
		heap.Init(s)
	}
	return s.memory.take(n.size())
}

func (s *sorter) end() error {
	slices.SortFunc(s.rows, s.compare)
	for _, n := range s.rows {
		if err := s.next.add(n.row); err != nil {
			return err
		}
	}
	return s.next.end()
}

// These implement heap.Interface. The heap keeps its size, so nothing calls Push or Pop.

func (s *sorter) Len() int           { return len(s.rows) }
func (s *sorter) Less(i, j int) bool { return s.compare(s.rows[i], s.rows[j]) > 0 }
func (s *sorter) Swap(i, j int)      { s.rows[i], s.rows[j] = s.rows[j], s.rows[i] }
func (s *sorter) Push(any)           { panic("query: a push to a full sorter") }
func (s *sorter) Pop() any           { panic("query: a pop from a sorter") }
