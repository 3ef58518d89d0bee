package emission

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// maxNames bounds a nameSet. A name that finds no room costs a repeated row, or another read of a topic.
const maxNames = 1 << 19

// maxLaterNames is the size up to which a sink diff's set takes rows of later windows. Few of those matter, so they leave room for others.
const maxLaterNames = maxNames / 4

// nameSet holds hashes of rows, such as those that batches have sent since a sink diff began. It is safe for concurrent use.
type nameSet struct {
	partial int64 // the cursor at that time

	mu     sync.Mutex
	hashes map[uint64]struct{}
}

func newNameSet(partial int64) *nameSet {
	return &nameSet{partial: partial, hashes: map[uint64]struct{}{}}
}

// namesSeed is shared, so that sets can be merged.
var namesSeed = maphash.MakeSeed()

func (s *nameSet) hash(n *repair.Name) uint64 {
	return maphash.Comparable(namesSeed, [3]uint64{uint64(n.Start), uint64(min(n.End, outbox.GlobalEnd)), maphash.Bytes(namesSeed, n.Key)})
}

func (s *nameSet) add(n repair.Name) { s.addWithin(n, maxNames) }

func (s *nameSet) addWithin(n repair.Name, limit int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.hashes) < limit {
		s.hashes[s.hash(&n)] = struct{}{}
	}
}

func (s *nameSet) has(n *repair.Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.hashes[s.hash(n)]
	return ok
}

// merge adds the names of a set that nobody changes any more. A full set takes none.
func (s *nameSet) merge(other *nameSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.hashes) < maxNames {
		maps.Copy(s.hashes, other.hashes)
	}
}

// isFull reports whether the set may lack names that were added.
func (s *nameSet) isFull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.hashes) >= maxNames
}

// addDirty adds the rows that a batch is about to send.
func (s *nameSet) addDirty(snap *shard.Snapshot, g *shard.OutletView) error {
	if g.Spec.Computed != nil {
		if g.Outbox.Open == nil {
			return nil
		}
		return corrections(snap, g, func(row *rows.Row) error {
			s.add(nameOf(row))
			return nil
		})
	}
	return snap.ChangeMarks(g, outbox.GlobalEnd, func(marks []rows.ChangeMark) error {
		for _, m := range marks {
			n := repair.Name{End: m.End, Key: m.Key}
			if g.Spec.Window.Kind == keyspace.Session {
				n.Key, n.Start, _ = outbox.DirtyRow{Key: m.Key}.Session()
			} else {
				n.Start = g.Spec.Window.Start(m.End)
			}
			s.add(n)
		}
		return nil
	})
}

// watchers are the nameSets of an outlet's sink diffs. It is safe for concurrent use.
type watchers struct {
	mu   sync.Mutex
	sets []*nameSet
}

func (w *watchers) add(partial int64) *nameSet {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := newNameSet(partial)
	w.sets = append(w.sets, s)
	return s
}

func (w *watchers) remove(s *nameSet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sets = slices.DeleteFunc(w.sets, func(other *nameSet) bool { return other == s })
}

// note takes rows that a batch sends. A sink diff leaves the windows that close after its start to the batches, except for rows that
// it finds hidden or gone. Such a row can return before its page, so changes in those windows are noted too.
func (w *watchers) note(g *shard.OutletView, rows []rows.Row) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.sets {
		for i := range rows {
			switch row, end := &rows[i], min(rows[i].End, outbox.GlobalEnd); {
			case !reachesAll(g, row):
			case row.Hidden || end <= s.partial:
				s.add(nameOf(row))
			case end <= g.Outbox.Partial:
				s.addWithin(nameOf(row), maxLaterNames)
			}
		}
	}
}
