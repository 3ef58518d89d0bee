package repair

import (
	"container/heap"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/internal/budget"
)

const (
	// runEntries and runKeyBytes bound what a Sorter sorts in memory.
	runEntries  = 1 << 15
	runKeyBytes = 2 << 20
	// maxRuns bounds the runs that it merges, each with up to two blocks in memory.
	maxRuns = 128
	// runStep is what a Sorter reserves at a time. The first step is never refused, so that its runs don't get too short.
	runStep = 1 << 20
)

// entryBytes is the memory of an Entry besides its key.
const entryBytes = int(unsafe.Sizeof(Entry{}))

// Sorter sorts any number of entries in about 12 MiB. Of those with one name and kind it keeps the highest, so its file grows with the
// names of a target and not with their versions. It must be closed.
type Sorter struct {
	order   Order
	most    int // runEntries, less in tests
	entries []Entry
	keys    []byte // what entries point into
	spool   *Spool
	runs    []*Run

	memory budget.Reservation
	room   int // the part of it for entries and keys, which keep their capacity
}

// NewSorter returns a Sorter that spills into a directory, and does so sooner if the memory has no room. That may be nil.
func NewSorter(dir string, order Order, memory budget.Memory) *Sorter {
	return &Sorter{order: order, most: runEntries, spool: &Spool{Dir: dir}, memory: budget.In(memory)}
}

// Add adds a copy of an entry.
func (s *Sorter) Add(e *Entry) error {
	kept := *e
	kept.Key, kept.Record = s.keep(e.Key), s.keep(e.Record)
	s.entries = append(s.entries, kept)
	switch {
	case len(s.entries) < s.most && len(s.keys) < runKeyBytes && s.reserve():
		return nil
	case len(s.runs) < maxRuns:
		return s.spill()
	}
	merged := &Spool{Dir: s.spool.Dir}
	err := s.Drain(merged.Add)
	s.spool.Close()
	s.spool = merged
	s.runs = []*Run{merged.Cut()}
	return err
}

func (s *Sorter) keep(b []byte) []byte {
	s.keys = append(s.keys, b...)
	return s.keys[len(s.keys)-len(b):]
}

// reserve reports whether the entries may stay in memory.
func (s *Sorter) reserve() bool {
	if len(s.entries)*entryBytes+len(s.keys) <= s.room {
		return true
	}
	if s.room > 0 && !s.memory.Grow(runStep) {
		return false
	}
	s.room += runStep
	s.charge()
	return true
}

func (s *Sorter) charge() { s.memory.Hold(s.room + len(s.runs)*2*blockBytes) }

// spill makes a run of the entries in memory.
func (s *Sorter) spill() error {
	if len(s.entries) == 0 {
		return nil
	}
	sorted := make([]*Entry, len(s.entries))
	for i := range sorted {
		sorted[i] = &s.entries[i]
	}
	slices.SortFunc(sorted, s.order)
	for _, e := range sorted {
		if err := s.spool.Add(e); err != nil {
			return err
		}
	}
	s.runs = append(s.runs, s.spool.Cut())
	s.entries = s.entries[:0]
	s.keys = s.keys[:0]
	s.charge()
	return nil
}

// Drain calls see with the entries in order, and forgets them. see may keep a copy of its argument.
func (s *Sorter) Drain(see func(*Entry) error) error {
	if err := s.spill(); err != nil {
		return err
	}
	m := &merge{order: s.order}
	for _, run := range s.runs {
		first, err := run.Next()
		if err != nil {
			return err
		}
		heap.Push(m, &head{first, run})
	}
	s.runs = nil
	for best := new(Entry); m.Len() > 0; {
		if err := m.next(best); err != nil {
			return err
		}
		if err := see(best); err != nil {
			return err
		}
	}
	return nil
}

// Close frees the Sorter's file and memory.
func (s *Sorter) Close() {
	s.spool.Close()
	s.memory.Release()
}

// head is a run with its next entry.
type head struct {
	Entry
	rest *Run
}

// merge is a heap of the runs that have entries left.
type merge struct {
	order Order
	heads []*head
}

// next takes all entries of the least name and kind, and sets best to the highest.
func (m *merge) next(best *Entry) (err error) {
	*best = m.heads[0].Entry
	for m.Len() > 0 && m.order(best, &m.heads[0].Entry) == 0 {
		h := m.heads[0]
		switch rank := byRank(&h.Entry, best); {
		case rank > 0:
			*best = h.Entry
		case rank == 0 && h.Sum != best.Sum: // a consumer may have kept either
			best.Sum = 0
		}
		if !h.rest.More() {
			heap.Pop(m)
			continue
		}
		h.Entry, err = h.rest.Next()
		if err != nil {
			return err
		}
		heap.Fix(m, 0)
	}
	return nil
}

func (m *merge) Len() int           { return len(m.heads) }
func (m *merge) Less(i, j int) bool { return m.order(&m.heads[i].Entry, &m.heads[j].Entry) < 0 }
func (m *merge) Swap(i, j int)      { m.heads[i], m.heads[j] = m.heads[j], m.heads[i] }
func (m *merge) Push(h any)         { m.heads = append(m.heads, h.(*head)) }

func (m *merge) Pop() any {
	m.heads = m.heads[:len(m.heads)-1]
	return nil
}
