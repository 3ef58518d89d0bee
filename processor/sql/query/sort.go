package query

import (
	"cmp"
	"container/heap"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/times"
)

// sortKey is one entry of ORDER BY.
type sortKey struct {
	value                  int // its index in the row
	descending, nullsFirst bool
	of                     sqltype.Type
}

func keyOf(o sql.Order, value int, t *term) sortKey {
	return sortKey{value, o.Descending, o.NullsFirst, t.Type}
}

func (k *sortKey) compare(a, b crdt.Value) int {
	var c int
	switch {
	case k.of.IsTime():
		c = times.Compare(a.Text(), b.Text())
	case k.of.IsInterval() && !a.IsNull() && !b.IsNull():
		x, _ := times.ParseInterval(a.Text())
		y, _ := times.ParseInterval(b.Text())
		c = cmp.Compare(x, y)
	case k.of.Kind == sqltype.Float, k.of.Kind == sqltype.Decimal:
		c = compareNumbers(a, b)
	default:
		c = crdt.Compare(a, b) // null is least
	}
	if null := a.IsNull() || b.IsNull(); null && !k.nullsFirst || !null && k.descending {
		return -c
	}
	return c
}

// compareNumbers is crdt.Compare with -Infinity before all numbers. The other special values are in their place as texts.
func compareNumbers(a, b crdt.Value) int {
	least := crdt.Text(special.MinusInfinity)
	if (a == least) != (b == least) && !a.IsNull() && !b.IsNull() {
		return map[bool]int{true: -1, false: 1}[a == least]
	}
	return crdt.Compare(a, b)
}

// ordering is all of ORDER BY.
type ordering []sortKey

func (o ordering) compare(a, b []crdt.Value) int {
	for i := range o {
		k := &o[i]
		if c := k.compare(a[k.value], b[k.value]); c != 0 {
			return c
		}
	}
	return 0
}

// sort sorts rows within the readers' share. Once the query has ended all rows are equal, which ends the sort soon.
func (p *planner) sort(rows []numbered, by ordering) (err error) {
	slices.SortFunc(rows, func(a, b numbered) int {
		if err != nil {
			return 0
		}
		err = p.tick()
		return by.compareNumbered(a, b)
	})
	return err
}

func (o ordering) compareNumbered(a, b numbered) int {
	return cmp.Or(o.compare(a.row, b.row), cmp.Compare(a.number, b.number))
}

// numbered is a row with its place in the scan. That orders equal rows, so pages of an unchanged relation neither overlap nor leave gaps.
type numbered struct {
	row    []crdt.Value
	number int64
}

func (n numbered) size() int { return int(unsafe.Sizeof(n)) + sizeOf(n.row) }

// sorter is the step of ORDER BY. Once it has as many rows as are wanted, they are a heap with the last one on top.
type sorter struct {
	planner *planner
	keys    ordering
	most    int64 // OFFSET plus LIMIT
	memory  *memory
	next    step
	rows    []numbered
	seen    int64
}

func (s *sorter) add(row []crdt.Value) error {
	s.seen++
	n := numbered{row, s.seen}
	if s.seen > s.most && s.keys.compareNumbered(n, s.rows[0]) > 0 {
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
	if err := s.planner.sort(s.rows, s.keys); err != nil {
		return err
	}
	for _, n := range s.rows {
		if err := s.next.add(n.row); err != nil {
			return err
		}
	}
	return s.next.end()
}

// These implement heap.Interface. The heap keeps its size, so nothing calls Push or Pop.

func (s *sorter) Len() int           { return len(s.rows) }
func (s *sorter) Less(i, j int) bool { return s.keys.compareNumbered(s.rows[i], s.rows[j]) > 0 }
func (s *sorter) Swap(i, j int)      { s.rows[i], s.rows[j] = s.rows[j], s.rows[i] }
func (s *sorter) Push(any)           { panic("query: a push to a full sorter") }
func (s *sorter) Pop() any           { panic("query: a pop from a sorter") }
