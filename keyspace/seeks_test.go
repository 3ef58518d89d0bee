package keyspace

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/watershed-db/watershed/crdt"
)

const scatteredFiles, scatteredKeys = 8, 16_000

// scattered is a store, each of whose files has keys from all over one table.
type scattered struct {
	*Store
	blocks atomic.Int64 // read from files
}

func scatteredSlot(key int) crdt.Slot {
	return crdt.Slot{Time: crdt.MaxTime, Key: fmt.Appendf(nil, "%06d-%x", key, uint64(key)*0x9e3779b97f4a7c15)}
}

// newScattered returns such a store without a cache. Without merges it has no merger.
func newScattered(t *testing.T, merges *MergeBudget) *scattered {
	t.Helper()
	return newCachedScattered(t, merges, 1)
}

func newCachedScattered(t *testing.T, merges *MergeBudget, cache int64) *scattered {
	t.Helper()
	s := new(scattered)
	o := ingesting(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") {
			s.blocks.Add(1)
		}
		return nil
	})))
	o.Cache, o.Merges = NewCache(cache), merges
	defer o.Cache.Release()
	s.Store = must[*Store](t)(Open(o))
	t.Cleanup(func() { check(t, s.Close()) })
	for file := range scatteredFiles {
		s.write(t, file)
	}
	return s
}

// write adds a file.
func (s *scattered) write(t *testing.T, file int) {
	t.Helper()
	var deltas []crdt.Delta
	for key := file; key < scatteredKeys; key += scatteredFiles {
		deltas = append(deltas, crdt.Delta{Slot: scatteredSlot(key), Cell: cellOf(int64(key))})
	}
	w := &Writes{Index: uint64(file + 1)}
	w.Add(testCopies[0], deltas)
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
}

// seek looks for keys with one iterator, and returns the blocks and bytes that it has read for each.
func (s *scattered) seek(t *testing.T, keys []int) (blocks, bytes float64) {
	t.Helper()
	v := must[*View](t)(s.View())
	defer func() { check(t, v.Close()) }()
	it := must[*Iter](t)(v.Iter(testCopies[0], crdt.MinTime, crdt.MaxTime))
	defer func() { check(t, it.Close()) }()
	before := s.blocks.Load()
	for _, key := range keys {
		if !it.SeekGE(scatteredSlot(key)) || string(it.Cell()) != string(cellOf(int64(key))) {
			t.Fatalf("key %d has the cell %x", key, it.Cell())
		}
	}
	missed, _ := bytesReadBy(it.db.iter)
	return float64(s.blocks.Load()-before) / float64(len(keys)), float64(missed) / float64(len(keys))
}

func randomKeys(n int) []int { return rand.New(rand.NewPCG(1, 2)).Perm(scatteredKeys)[:n] }

func TestAPointReadTakesOneSmallBlockOnceSeeksHavePaidForAMerge(t *testing.T) {
	s := newScattered(t, nil)
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	if blocks, bytes := s.seek(t, randomKeys(300)); blocks < scatteredFiles/2 || bytes > scatteredFiles*5<<10 {
		t.Fatalf("a seek reads %.1f blocks and %.0f bytes before any merge", blocks, bytes)
	}
	check(t, s.mergeSought(t.Context()))
	if blocks, bytes := s.seek(t, randomKeys(300)); blocks > 1.5 || bytes > 5<<10 {
		t.Errorf("a seek reads %.1f blocks and %.0f bytes", blocks, bytes)
	}
	check(t, s.mergeSought(t.Context()))
	if n := s.opts.Merges.Merges(); n != 1 {
		t.Errorf("%d merges, want 1", n)
	}
}

func TestReadsOfSingleSlotsWakeTheMerger(t *testing.T) {
	merges := NewMergeBudget(math.Inf(1), plenty)
	s := newScattered(t, merges)
	v := must[*View](t)(s.View())
	defer func() { check(t, v.Close()) }()
	for _, key := range randomKeys(sampleSeeks * enoughMisses) {
		if cell, _, err := v.Slot(testCopies[0], scatteredSlot(key)); err != nil || string(cell) != string(cellOf(int64(key))) {
			t.Fatalf("key %d has the cell %x: %v", key, cell, err)
		}
	}
	await(t, func() bool { return merges.Merges() > 0 })
	for range sampleSeeks {
		if _, found, err := v.Slot(testCopies[0], scatteredSlot(-1)); found || err != nil {
			t.Fatalf("a slot that was never written: %v, %v", found, err)
		}
	}
}

func TestSeeksInCachedFilesPayForAMergeToo(t *testing.T) {
	merges := NewMergeBudget(math.Inf(1), plenty)
	s := newCachedScattered(t, merges, smallCacheBytes)
	v := must[*View](t)(s.View())
	must[uint64](t)(records(v, testCopies[0])) // fills the cache
	check(t, v.Close())
	s.seek(t, randomKeys(scatteredKeys))
	await(t, func() bool { return merges.Merges() > 0 })
}

func TestIngestedBlocksAreSmallOnlyWhileSeeksMissALargeCache(t *testing.T) {
	s := newCachedScattered(t, nil, smallCacheBytes)
	e, file := s.mu.engine, scatteredFiles
	nextIsSmall := func() bool {
		s.write(t, file)
		file++
		var newest pebble.SSTableInfo
		for _, f := range must[[][]pebble.SSTableInfo](t)(dbOf(e).SSTables(pebble.WithProperties()))[0] {
			if f.Smallest.UserKey[0] == rowData && f.FileNum > newest.FileNum {
				newest = f
			}
		}
		return newest.Properties.DataSize/newest.Properties.NumDataBlocks < 2*blockBytes
	}
	if nextIsSmall() {
		t.Error("blocks are small before any seek")
	}
	uncached := newScattered(t, nil)
	uncached.seek(t, randomKeys(300))
	e.seeks.missed = uncached.mu.engine.seeks.missed
	if !nextIsSmall() {
		t.Error("blocks are large although seeks miss the cache")
	}
	for range 20 {
		e.seeks.missMoreThan(0)
	}
	if nextIsSmall() {
		t.Error("blocks are small long after the last miss")
	}
}

func TestSeeksThatReadEachBlockOncePayForNoMerge(t *testing.T) {
	s := newScattered(t, nil)
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	keys := make([]int, scatteredKeys)
	for i := range keys {
		keys[i] = i
	}
	s.seek(t, keys)
	check(t, s.mergeSought(t.Context()))
	if n := s.opts.Merges.Bytes(); n > 0 {
		t.Errorf("%d bytes were rewritten", n)
	}
}

func TestSeeksPayMoreForAMergeInABacklog(t *testing.T) {
	s := newScattered(t, nil)
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	s.opts.Merges.written.Pay(time.Now(), time.Hour, 0)
	for merges, debt := range []time.Duration{time.Hour, 0} {
		s.opts.Merges.written.CapDebt(time.Now(), debt)
		s.seek(t, randomKeys(300))
		check(t, s.mergeSought(t.Context()))
		if n := s.opts.Merges.Merges(); n != uint64(merges) {
			t.Errorf("%d merges, want %d", n, merges)
		}
	}
}

func TestAWriteGivesASlotOneOperandHoweverManyViewsWereTaken(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 1 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	const commands = 20
	for i := range uint64(commands) {
		check(t, s.Apply(window(i+1, 0)))
		check(t, must[*View](t)(s.View()).Close())
	}
	must[uint64](t)(s.awaitWritten())
	checkWindows(t, s, commands)
	it := must[*pebble.Iterator](t)(dbOf(s.mu.engine).NewIter(&pebble.IterOptions{UpperBound: []byte{rowData + 1}}))
	for ok := it.First(); ok; {
		ok = it.Next()
	}
	if n := it.Stats().InternalStats.PointCount; n != slotsEach {
		t.Errorf("%d slots have %d operands", slotsEach, n)
	}
	check(t, it.Close())
}

func TestTheCostOfAMergeForSeeksIncludesAllThatLevelZeroDrawsIn(t *testing.T) {
	file := func(number uint64, first, last string) tableFile {
		return tableFile{keyRange: keyRange{[]byte(first), []byte(last)}, number: number, size: 100}
	}
	levels := [][]tableFile{
		{file(1, "a", "f"), file(2, "e", "m"), file(3, "x", "z")},
		{file(4, "a", "c"), file(5, "k", "p"), file(6, "q", "z")},
		{file(7, "a", "d"), file(8, "e", "z")},
	}
	w := waste{99: 1 << 30} // of a file that is gone
	for _, want := range []int{0, 5} {
		var key []byte
		w, key = w.charged(levels, []seekSample{{[]byte("b"), 750}})
		if files := w.paidFor(levels, key, 2); len(files) != want || len(w) != 2 {
			t.Errorf("%v pays for %d files, want %d", w, len(files), want)
		}
	}
}
