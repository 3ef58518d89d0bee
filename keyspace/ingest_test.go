package keyspace

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/crashfs"
)

const slotsEach = 100

// window returns a command that adds a record to slotsEach slots of a time, and puts a small value.
func window(index uint64, time int64) *Writes {
	deltas := make([]crdt.Delta, slotsEach)
	for i := range deltas {
		deltas[i] = crdt.Delta{Slot: crdt.Slot{Time: time, Key: fmt.Appendf(nil, "%06d", i)}, Cell: cellOf(1)}
	}
	w := &Writes{Index: index}
	w.Add(testCopies[0], deltas)
	w.Put(MetaKey([]byte("a")), []byte("b"))
	return w
}

func ingesting(t *testing.T, fs vfs.FS) Options {
	o := testOptions(t, fs)
	o.TableBytes, o.ingestBytes = 1<<20, 1<<10
	return o
}

func TestLargeTimesGoToTheLowestLevel(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	for i := range uint64(6) {
		check(t, s.Apply(window(i+1, int64(i))))
		if i%2 == 1 {
			must[uint64](t)(s.awaitWritten())
		}
	}
	levels, err := dbOf(s.mu.engine).SSTables()
	check(t, err)
	if n := len(levels[len(levels)-1]); n != 6 {
		t.Errorf("%d files in the lowest level, want one for each time", n)
	}
}

// Wherever the machine stops within an ingestion, the store opens at one index, and without the files that were being written.
func TestACrashDuringIngestionLeavesAConsistentStore(t *testing.T) {
	var (
		mem     = crashfs.New()
		mu      sync.Mutex
		watched bool
		crashes []*crashfs.FS
	)
	s := must[*Store](t)(Open(ingesting(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if watched && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{}))
		}
		return nil
	})))))
	small := &Writes{Index: 1} // is in the database's memory when the files come
	small.Add(testCopies[0], window(1, 0).ops[0].deltas[:1])
	check(t, s.Apply(small))
	must[uint64](t)(s.awaitWritten())
	mu.Lock()
	watched = true
	mu.Unlock()
	check(t, s.Apply(window(2, 0)))
	check(t, s.Apply(window(3, 1)))
	check(t, s.Close())

	seen := map[uint64]bool{}
	for _, fs := range append(crashes, mem) {
		s := must[*Store](t)(Open(ingesting(t, fs)))
		v := must[*View](t)(s.View())
		seen[v.Index()] = true
		if got, want := must[uint64](t)(records(v, testCopies[0])), map[uint64]uint64{1: 1, 3: 1 + 2*slotsEach}[v.Index()]; got != want {
			t.Errorf("%d records at index %d, want %d", got, v.Index(), want)
		}
		if names := strings.Join(must[[]string](t)(fs.List(s.mu.engine.dir)), " "); strings.Contains(names, "temporary") {
			t.Errorf("left over: %s", names)
		}
		check(t, errors.Join(v.Close(), s.Close()))
	}
	if !seen[0] || !seen[1] || !seen[3] || seen[2] {
		t.Errorf("opened at %v", seen)
	}
}

func TestIngestionOnAFullDiskIsFatalOnce(t *testing.T) {
	var fatal atomic.Int64
	o := ingesting(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync && strings.HasSuffix(op.Path, "temporary.000000.dbtmp") {
			return syscall.ENOSPC
		}
		return nil
	})))
	o.Fatal = func(error) { fatal.Add(1) }
	s := must[*Store](t)(Open(o))
	check(t, s.Apply(window(1, 0)))
	if err := s.Close(); !errors.Is(err, ErrNoSpace) || fatal.Load() != 1 {
		t.Errorf("%v, and %d calls of Fatal", err, fatal.Load())
	}
}

func TestFilesThatHardlyOverlapDoNotPileUp(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	for index := uint64(1); index <= 2; index++ { // the first files go to the lowest level
		w := &Writes{Index: index}
		for time := range int64(compactFiles) {
			w.ops = append(w.ops, window(index, time).ops...)
		}
		check(t, s.Apply(w))
		must[uint64](t)(s.awaitWritten())
	}
	awaitBelow(t, "files in level 0", compactFiles, func() uint64 { return uint64(dbOf(s.mu.engine).Metrics().Levels[0].TablesCount) })
}

func TestAnIngestionWaitsForCompactionsThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const writes = 2 * maxSublevels
		var held atomic.Bool
		resume := make(chan struct{})
		s := must[*Store](t)(Open(ingesting(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if held.Load() && op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") { // an ingestion creates other names
				<-resume
			}
			return nil
		})))))
		db := dbOf(s.mu.engine)
		check(t, db.Flush()) // of what Open has written
		flushes := db.Metrics().Flush.Count
		held.Store(true)
		var writer sync.WaitGroup
		writer.Go(func() {
			for index := uint64(1); index <= writes; index++ {
				if err := s.Apply(window(index, 0)); err != nil {
					t.Error(err)
				}
				if _, err := s.awaitWritten(); err != nil {
					t.Error(err)
				}
			}
		})
		synctest.Wait()
		if got := db.Metrics().Levels[0].Sublevels; got != maxSublevels {
			t.Errorf("%d files of level 0 overlap, want %d", got, maxSublevels)
		}
		close(resume)
		writer.Wait()
		if got := db.Metrics().Flush.Count - flushes; got != 0 {
			t.Errorf("%d flushes of batches, want only ingestions", got)
		}
		check(t, s.Close())
	})
}

func TestAnIngestionDoesNotWaitForFilesThatAreNotCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
		var most int32
		for step := range maxSublevels + 8 {
			deltas := make([]crdt.Delta, slotsEach+1) // the last key is the next write's first
			for i := range deltas {
				deltas[i] = crdt.Delta{Slot: crdt.Slot{Key: fmt.Appendf(nil, "%06d", step*slotsEach+i)}, Cell: cellOf(1)}
			}
			w := &Writes{Index: uint64(step + 1)}
			w.Add(testCopies[0], deltas)
			check(t, s.Apply(w))
			must[uint64](t)(s.awaitWritten())
			most = max(most, dbOf(s.mu.engine).Metrics().Levels[0].Sublevels)
			synctest.Wait()
		}
		if most <= maxSublevels {
			t.Errorf("level 0 had at most %d sublevels, so no write could have waited", most)
		}
		check(t, s.Close())
	})
}
