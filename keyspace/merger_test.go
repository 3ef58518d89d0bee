package keyspace

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/internal/poll"
)

// agedWindows is how many windows an aged store has. Each has a file.
const agedWindows = 16

func plenty() int64 { return math.MaxInt64 }

// writeWindow adds a record to each slot of a window, in a write of its own.
func writeWindow(t *testing.T, s *Store, time int64) {
	t.Helper()
	index, _ := s.AppliedIndex()
	check(t, s.Apply(window(index+1, time)))
	must[uint64](t)(s.awaitWritten())
}

// aged returns a store with agedWindows cold files. It has no merger, so the test makes the passes.
func aged(t *testing.T, o Options, spare func() int64) *Store {
	t.Helper()
	s := must[*Store](t)(Open(o))
	s.opts.Merges = NewMergeBudget(math.Inf(1), spare)
	for time := range int64(agedWindows) {
		writeWindow(t, s, time)
	}
	await(t, func() bool { // for the compaction of the small values, so that the next one is the merge
		m := dbOf(s.mu.engine).Metrics()
		return m.Compact.NumInProgress == 0 && m.Levels[0].Sublevels < compactSublevels
	})
	check(t, s.mergePass(t.Context(), never))
	if n := len(slotFiles(t, s)); n != agedWindows {
		t.Fatalf("%d files before any is cold, want %d", n, agedWindows)
	}
	return s
}

func slotFiles(t *testing.T, s *Store) []tableFile {
	t.Helper()
	levels, _, err := listFiles(s.mu.engine, 0)
	check(t, err)
	return slices.DeleteFunc(slices.Concat(levels...), func(f tableFile) bool { return f.first[0] != rowData })
}

// checkWindows fails unless a store has the records of so many calls of writeWindow.
func checkWindows(t *testing.T, s *Store, windows uint64) {
	t.Helper()
	v := must[*View](t)(s.View())
	if got := must[uint64](t)(records(v, testCopies[0])); got != windows*slotsEach || v.Index() != windows {
		t.Errorf("%d records at index %d, want %d at %d", got, v.Index(), windows*slotsEach, windows)
	}
	check(t, v.Close())
}

func TestColdFilesAreMergedAndCompressedOnce(t *testing.T) {
	s := aged(t, ingesting(t, vfs.NewMem()), plenty)
	defer func() { check(t, s.Close()) }()
	if f := slotFiles(t, s)[0]; !f.uncompressed {
		t.Error("a fresh file counts as compressed")
	}
	before := must[*View](t)(s.View())
	for range 3 {
		check(t, s.mergePass(t.Context(), never))
	}
	files, budget := slotFiles(t, s), s.opts.Merges
	if len(files) != 1 || files[0].uncompressed || uint64(files[0].size) > budget.Bytes()/2 || budget.Merges() != 1 {
		t.Errorf("%d merges of %d bytes have left %+v", budget.Merges(), budget.Bytes(), files)
	}
	checkWindows(t, s, agedWindows)
	if got := must[uint64](t)(records(before, testCopies[0])); got != agedWindows*slotsEach {
		t.Errorf("a view from before the merge has %d records", got)
	}
	check(t, before.Close())
}

// writeMegabyte writes a window of about a megabyte that can't be compressed, and returns its size.
func writeMegabyte(t *testing.T, s *Store, time int64, random *rand.ChaCha8) uint64 {
	t.Helper()
	const slots, keyBytes = 4096, 256
	deltas := make([]crdt.Delta, slots)
	for i := range deltas {
		key := make([]byte, keyBytes)
		must[int](t)(random.Read(key))
		binary.BigEndian.PutUint16(key, uint16(i))
		deltas[i] = crdt.Delta{Slot: crdt.Slot{Time: time, Key: key}, Cell: cellOf(1)}
	}
	index, _ := s.AppliedIndex()
	w := &Writes{Index: index + 1}
	w.Add(testCopies[0], deltas)
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	return slots * keyBytes
}

// The database decides how large merged files are, so this takes real ones.
func TestAMergeDoesNotRewriteTheFullFilesOfEarlierOnes(t *testing.T) {
	const windows, perPass = 100, 10
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	random, written := rand.NewChaCha8([32]byte{}), uint64(0)
	for time := int64(1); time <= windows; time++ {
		written += writeMegabyte(t, s, time, random)
		if time%perPass == 0 {
			check(t, s.mergePass(t.Context(), never))
		}
	}
	check(t, s.mergePass(t.Context(), never))
	times, files := float64(s.opts.Merges.Bytes())/float64(written), len(slotFiles(t, s))
	t.Logf("merges have rewritten the data %.1f times, and left %d files", times, files)
	if most := int(written/fileWorth) + 3; times > 2 || files > most {
		t.Errorf("want at most 2 times, and %d files", most)
	}
}

func TestFilesAndTheirLogDoNotGrowWithAge(t *testing.T) {
	const windows = 600
	o := ingesting(t, vfs.NewMem())
	o.Merges = NewMergeBudget(math.Inf(1), plenty)
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	written := uint64(0)
	write := func() {
		writeWindow(t, s, int64(written))
		written++
	}
	poll.Down(t, patience, "the windows", func() int64 {
		write()
		return windows - int64(written)
	})
	poll.Down(t, patience, "the merger", func() int64 {
		write() // the merger may lag, and it is the writes that wake it
		return int64(s.spareFiles()) - 2*manyFiles + 1
	})
	checkWindows(t, s, written)
	_, _, err := s.Checkpoint("/checkpoint")
	check(t, err)
	for _, name := range must[[]string](t)(o.FS.List("/checkpoint")) {
		if size := must[vfs.FileInfo](t)(o.FS.Stat("/checkpoint/" + name)).Size(); strings.HasPrefix(name, "MANIFEST") && size > 2*manifestBytes {
			t.Errorf("%s has %d bytes", name, size)
		}
	}
}

func TestAPowerLossDuringAMergeLosesNothing(t *testing.T) {
	var (
		mem     = crashfs.New()
		mu      sync.Mutex
		watched bool
		crashes []*crashfs.FS
		random  = rand.New(rand.NewPCG(1, 2))
	)
	s := aged(t, ingesting(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if watched && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{}), mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
		}
		return nil
	}))), plenty)
	mu.Lock()
	watched = true
	mu.Unlock()
	check(t, errors.Join(s.mergePass(t.Context(), never), s.Close()))

	merged := map[bool]int{}
	for _, fs := range crashes {
		s := must[*Store](t)(Open(ingesting(t, fs)))
		checkWindows(t, s, agedWindows)
		merged[len(slotFiles(t, s)) == 1]++
		if names := strings.Join(must[[]string](t)(fs.List(s.mu.engine.dir)), " "); strings.Contains(names, "temporary") {
			t.Errorf("left over: %s", names)
		}
		s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
		check(t, errors.Join(s.mergePass(t.Context(), never), s.mergePass(t.Context(), never)))
		if n := len(slotFiles(t, s)); n != 1 {
			t.Errorf("%d files after the merge was made again", n)
		}
		checkWindows(t, s, agedWindows)
		check(t, s.Close())
	}
	if len(merged) != 2 {
		t.Errorf("the crashes are not both before and after the merge's end: %v", merged)
	}
}

func TestAMergeWaitsForRoomOnTheDisk(t *testing.T) {
	spare := int64(1 << 10)
	s := aged(t, ingesting(t, vfs.NewMem()), func() int64 { return spare })
	defer func() { check(t, s.Close()) }()
	err := s.mergePass(t.Context(), never)
	if n := len(slotFiles(t, s)); err == nil || !strings.Contains(err.Error(), "1024 are available") || n != agedWindows || s.opts.Merges.Postponed() != 1 {
		t.Errorf("without room: %v, %d files, %d merges postponed", err, n, s.opts.Merges.Postponed())
	}
	writeWindow(t, s, agedWindows)
	spare = 1 << 20
	check(t, s.mergePass(t.Context(), never))
	if n := len(slotFiles(t, s)); n != 2 {
		t.Errorf("%d files once there is room, want the merged one and the new one", n)
	}
	checkWindows(t, s, agedWindows+1)
}

// Something else may fill the disk after a merge has found room.
func TestADiskThatFillsDuringAMergeLosesNothing(t *testing.T) {
	for file, fatal := range map[string]bool{bridgeFile: false, ".sst": true} {
		var full, failed atomic.Bool
		mem := crashfs.New()
		o := ingesting(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, file) {
				return syscall.ENOSPC
			}
			return nil
		})))
		o.Fatal = func(err error) {
			failed.Store(errors.Is(err, ErrNoSpace))
			full.Store(false) // the process would end here, and the database retries at once
		}
		s := aged(t, o, plenty)
		full.Store(true)
		if err := s.mergePass(t.Context(), never); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("with no room for %s: %v", file, err)
		}
		await(t, func() bool { return failed.Load() == fatal })
		full.Store(false)
		_ = s.Close() // repeats a fatal error
		s = must[*Store](t)(Open(ingesting(t, mem.CrashClone(vfs.CrashCloneCfg{}))))
		checkWindows(t, s, agedWindows)
		check(t, s.Close())
	}
}

func TestALateRecordCountsOnceDuringAndAfterTheMergeOfItsWindow(t *testing.T) {
	var armed atomic.Bool
	reached, resume := make(chan struct{}), make(chan struct{})
	s := aged(t, ingesting(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") && armed.CompareAndSwap(true, false) {
			close(reached)
			<-resume
		}
		return nil
	}))), plenty)
	defer func() { check(t, s.Close()) }()
	armed.Store(true)
	merged := make(chan error)
	go func() { merged <- s.mergePass(t.Context(), never) }()
	<-reached
	writeWindow(t, s, 3)
	close(resume)
	check(t, <-merged)
	checkWindows(t, s, agedWindows+1)

	for time := range int64(agedWindows) {
		writeWindow(t, s, time)
	}
	checkWindows(t, s, 2*agedWindows+1)
	check(t, errors.Join(s.mergePass(t.Context(), never), s.mergePass(t.Context(), never)))
	if n := len(slotFiles(t, s)); n != 1 {
		t.Errorf("%d files once the late records are cold", n)
	}
	checkWindows(t, s, 2*agedWindows+1)
}

func TestABudgetHasOneMergeAtATimeAndKeepsItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := NewMergeBudget(100, plenty), time.Now()
		for _, c := range []struct {
			bytes int64
			until time.Duration
		}{{0, 3 * time.Second}, {1000, 33*time.Second - mergeCredit}} {
			var stores sync.WaitGroup
			for range 3 {
				stores.Go(func() {
					_ = b.spend(context.Background(), func() int64 {
						<-time.After(time.Second)
						return c.bytes
					})
				})
			}
			if stores.Wait(); time.Since(began) != c.until {
				t.Errorf("three merges of %d bytes and a second each end after %s, want %s", c.bytes, time.Since(began), c.until)
			}
		}
	})
}

func TestABacklogIsARunOfFastWrites(t *testing.T) {
	b, now := NewMergeBudget(1000*backlogShare, plenty), time.Unix(0, 0)
	for _, c := range []struct {
		seconds, perSecond int64
		backlog            bool
	}{{60, 900, false}, {1, 1500, false}, {60, 5000, true}, {1, 0, true}, {1, 0, false}} {
		for range 10 * c.seconds {
			now = now.Add(time.Second / 10)
			b.noteWrite(now, c.perSecond/10)
		}
		if b.inBacklog(now) != c.backlog {
			t.Errorf("after %+v: %v", c, !c.backlog)
		}
	}
}

func TestColdFilesWaitForABacklogUntilTheyAreTooMany(t *testing.T) {
	s := aged(t, ingesting(t, vfs.NewMem()), plenty)
	defer func() { check(t, s.Close()) }()
	pass := func() uint64 {
		s.opts.Merges.written.Pay(time.Now(), time.Hour, 0)
		check(t, s.mergePass(t.Context(), s.waitsForBacklog))
		return s.opts.Merges.Bytes()
	}
	if n := pass(); n > 0 {
		t.Errorf("%d bytes are rewritten in a backlog", n)
	}
	for time := range int64(backlogFiles) {
		writeWindow(t, s, agedWindows+time)
	}
	if pass() == 0 {
		t.Errorf("%d files are not merged", s.spareFiles())
	}
}

func TestFilesThatSoonExpireAreMergedOnlyIfTheHorizonStops(t *testing.T) {
	s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	for time := range int64(agedWindows) {
		writeWindow(t, s, time)
	}
	for i, horizon := range []int64{-100, -1, -1} {
		w := window(uint64(agedWindows+1+i), int64(1000+i))
		w.Cut(testCopies[0], horizon)
		check(t, s.Apply(w))
		must[uint64](t)(s.awaitWritten())
		check(t, s.mergePass(t.Context(), never))
		if n := s.opts.Merges.Bytes(); (n > 0) != (i == 2) {
			t.Errorf("pass %d has rewritten %d bytes", i, n)
		}
	}
}
