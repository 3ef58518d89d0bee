package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
)

// checkOwnFiles fails if a file that reaches into a copy also reaches out of it, or if no file holds the copy.
func checkOwnFiles(t *testing.T, s *Store, c Copy) {
	t.Helper()
	levels, err := dbOf(s.mu.engine).SSTables()
	check(t, err)
	from, to := PrefixRange(appendCopy(nil, c))
	own := 0
	for _, f := range slices.Concat(levels...) {
		if bytes.Compare(f.Largest.UserKey, from) < 0 || bytes.Compare(f.Smallest.UserKey, to) >= 0 {
			continue
		}
		if own++; !bytes.HasPrefix(f.Smallest.UserKey, from) || !bytes.HasPrefix(f.Largest.UserKey, from) {
			t.Errorf("copy %v is in a file from %x to %x", c, f.Smallest.UserKey, f.Largest.UserKey)
		}
	}
	if own == 0 {
		t.Errorf("no file holds copy %v", c)
	}
}

func TestACopyThatIsWrittenMuchHasFilesOfItsOwn(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 8 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	deltas := make([]crdt.Delta, 10_000)
	for i := range deltas {
		deltas[i] = crdt.Delta{Slot: crdt.Slot{Key: fmt.Appendf(nil, "%06d", i)}, Cell: cellOf(1)}
	}
	w := &Writes{Index: 1}
	w.Add(testCopies[0], deltas)
	w.Add(testCopies[1], deltas[:1])
	w.Put(MetaKey([]byte("a")), []byte("b"))
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	check(t, s.mu.engine.db.Flush())

	checkOwnFiles(t, s, testCopies[0])
}

// slotsOf returns so many slots of a time.
func slotsOf(time int64, slots int) []crdt.Delta { return window(1, time).ops[0].deltas[:slots] }

// The stages of a job take turns: a write has much of one, and little or nothing of the others.
func TestACopyKeepsItsOwnFilesWhileOthersAreWritten(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	stages, quiet := testCopies[1:4], testCopies[0]
	for turn := range 7 {
		time := int64(turn)
		w := &Writes{Index: uint64(turn + 1)}
		w.Add(quiet, slotsOf(time, 1))
		if turn > 2 {
			w.Cut(stages[(turn+1)%3], time-3)
			w.Add(stages[(turn+1)%3], slotsOf(time, 1))
		}
		for i, c := range stages {
			if turn == 0 || i == turn%3 {
				w.Add(c, slotsOf(time, slotsEach))
			}
		}
		w.Put(MetaKey([]byte("a")), []byte("b"))
		check(t, s.Apply(w))
		must[uint64](t)(s.awaitWritten())
		for _, c := range stages {
			checkOwnFiles(t, s, c)
		}
	}
}

func TestACopyThatHasBecomeQuietSharesFilesAgain(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	once, busy := testCopies[0], testCopies[3]
	for turn := range 50 {
		w, c := &Writes{Index: uint64(turn + 1)}, busy
		if turn == 0 {
			c = once
		}
		w.Add(c, slotsOf(int64(turn), slotsEach))
		check(t, s.Apply(w))
		must[uint64](t)(s.awaitWritten())
	}
	splits := &s.mu.engine.splits
	if end := splits.fileEnd(appendCopy(nil, once)); !bytes.Equal(end, appendCopy(nil, busy)) || len(splits.recent) != 1 {
		t.Errorf("its files end before %x, and %d copies are remembered", end, len(splits.recent))
	}
}

// Each file costs an fsync.
func TestManySmallCopiesShareAFile(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	w := &Writes{Index: 1}
	for n := range uint32(4 * ownFilesShare) {
		c := testCopies[0]
		c.Number = n
		w.Add(c, slotsOf(0, 10))
	}
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	if files := dbOf(s.mu.engine).Metrics().Total().TablesIngested; files != 1 {
		t.Errorf("%d files are ingested, want one", files)
	}
}
