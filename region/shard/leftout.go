package shard

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxLeftOut bounds the rows of one shard that are remembered as left out.
const maxLeftOut = 10_000

// LeftOut tells of rows of one stage that could not be made, or could not be passed on to the next stage.
type LeftOut struct {
	Stage  int
	Rows   uint64
	Latest string // its key and window, and what is wrong
}

// leftOut remembers such rows. Each replica knows those that it has come across since it started.
type leftOut struct {
	mu    sync.Mutex
	rows  map[leftOutRow]struct{}
	kinds map[leftOutKind]string // the latest of each
}

type leftOutKind struct {
	generation crdt.GenerationID
	stage      int
	derived    bool // derive or having has failed
}

type leftOutRow struct {
	leftOutKind
	key uint64 // its hash
	end int64
}

// NoteLeftOut remembers that a row of the stage that g shows is left out, for `job show`. It does not keep the key.
func (s *Snapshot) NoteLeftOut(g *StageView, key []byte, end int64, why error) {
	_, derived := errors.AsType[rows.Failure](why)
	kind := leftOutKind{g.ID, g.Spec.Original().Number, derived}
	row, l := leftOutRow{kind, xxh3.Hash(key), end}, s.leftOut
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rows == nil {
		l.rows, l.kinds = map[leftOutRow]struct{}{}, map[leftOutKind]string{}
	}
	if _, known := l.rows[row]; known || len(l.rows) >= maxLeftOut && l.kinds[kind] != "" {
		return
	}
	l.rows[row], l.kinds[kind] = struct{}{}, fmt.Sprintf("%s: %v", rows.Describe(g.Spec.Key, key, end), why)
}

// noteFailures returns the rows.Span.Derived of one read. A row whose expressions fail no more is forgotten: a divisor is often zero only
// until the next record comes.
func (s *Snapshot) noteFailures(g *StageView) func(key []byte, end int64, failure error) {
	kind := leftOutKind{generation: g.ID, stage: g.Spec.Original().Number, derived: true}
	l := s.leftOut
	l.mu.Lock()
	_, failedBefore := l.kinds[kind]
	l.mu.Unlock()
	return func(key []byte, end int64, failure error) {
		if _, withheld := rows.LimitOf(failure); failure != nil && !withheld {
			s.NoteLeftOut(g, key, end, failure)
		} else if failedBefore {
			l.mu.Lock()
			delete(l.rows, leftOutRow{kind, xxh3.Hash(key), end})
			l.mu.Unlock()
		}
	}
}

// LeftOut returns which rows of a generation this replica has left out, by stage. Rows that have expired don't count.
func (m *Machine) LeftOut(id crdt.GenerationID) (list []LeftOut) {
	l, st := &m.leftOut, m.state.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.count(st)
	for kind, latest := range l.kinds {
		if counts[kind] == 0 {
			delete(l.kinds, kind)
		} else if kind.generation == id {
			list = append(list, LeftOut{kind.stage, counts[kind], latest})
		}
	}
	slices.SortFunc(list, func(a, b LeftOut) int { return cmp.Or(a.Stage-b.Stage, strings.Compare(a.Latest, b.Latest)) })
	return list
}

// LeftOutRows counts by generation what LeftOut lists.
func (m *Machine) LeftOutRows() map[crdt.GenerationID]uint64 {
	m.leftOut.mu.Lock()
	defer m.leftOut.mu.Unlock()
	sums := map[crdt.GenerationID]uint64{}
	for kind, n := range m.leftOut.count(m.state.Load()) {
		sums[kind.generation] += n
	}
	return sums
}

// count forgets the rows that have expired, and counts the others. The caller holds mu.
func (l *leftOut) count(st *State) map[leftOutKind]uint64 {
	counts := map[leftOutKind]uint64{}
	maps.DeleteFunc(l.rows, func(row leftOutRow, _ struct{}) bool {
		g := st.Generation(row.generation).Stage(row.stage)
		if g == nil || row.end <= g.Horizon {
			return true
		}
		counts[row.leftOutKind]++
		return false
	})
	return counts
}
