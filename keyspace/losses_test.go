package keyspace

import (
	"bytes"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
)

// withoutMerger returns a store that has a budget for merges, which the test makes itself.
func withoutMerger(t *testing.T, o Options) *Store {
	s := must[*Store](t)(Open(o))
	t.Cleanup(func() { check(t, s.Close()) })
	s.opts.Merges = NewMergeBudget(math.Inf(1), plenty)
	return s
}

func applyNext(t *testing.T, s *Store, fill func(*Writes)) {
	t.Helper()
	index, _ := s.AppliedIndex()
	w := &Writes{Index: index + 1}
	fill(w)
	check(t, s.Apply(w))
}

// settle moves all that a store has into its lowest level.
func settle(t *testing.T, s *Store) {
	t.Helper()
	must[uint64](t)(s.awaitWritten())
	check(t, dbOf(s.mu.engine).Compact(t.Context(), []byte{0}, []byte{0xff}, false))
}

func withoutCells(deltas []crdt.Delta) (deletes []crdt.Delta) {
	for _, d := range deltas {
		deletes = append(deletes, crdt.Delta{Slot: d.Slot})
	}
	return deletes
}

func TestWideSlotsThatAreDeletedOrExpireLeaveTheDiskOfAQuietStore(t *testing.T) {
	c, wide := testCopies[0], wideDeltas(3000)
	for name, x := range map[string]struct {
		lose   func(*Writes)
		shrink bool
	}{
		"deleted": {func(w *Writes) { w.Replace(c, withoutCells(wide[1:])) }, true},
		"expired": {func(w *Writes) { w.Cut(c, 0) }, true},
		"a few":   {func(w *Writes) { w.Replace(c, withoutCells(wide[:10])) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := withoutMerger(t, ingesting(t, vfs.NewMem()))
			applyNext(t, s, func(w *Writes) { w.Add(c, wide) })
			settle(t, s)
			used := func() uint64 { return must[uint64](t)(s.DiskBytesOf(c.Generation)) }
			full := used()
			await(t, func() bool { // the database counts entries in the background
				_, entries, _ := usageOf(s.mu.engine, []byte{rowData}, []byte{rowData + 1})
				return entries > 1000
			})
			applyNext(t, s, x.lose)
			check(t, s.compactLosses(t.Context()))
			if left := used(); full < minDropped || (left < full/10) != x.shrink || !x.shrink && s.opts.Merges.Merges() > 0 {
				t.Errorf("%d of %d bytes are left after %d merges", left, full, s.opts.Merges.Merges())
			}
		})
	}
}

// onDisk reports whether one of a store's tables has some bytes.
func onDisk(t *testing.T, s *Store, text string) bool {
	e := s.mu.engine
	for _, name := range must[[]string](t)(s.TableNames()) {
		f := must[vfs.File](t)(e.fs.Open(e.fs.PathJoin(e.dir, name)))
		content := must[[]byte](t)(io.ReadAll(f))
		if check(t, f.Close()); bytes.Contains(content, []byte(text)) {
			return true
		}
	}
	return false
}

func TestWhatIsDeletedIsErasedInTimeHoweverSmallItIs(t *testing.T) {
	const secret, week = "q7Zx-Ana.Lima@example.com", 7 * 24 * time.Hour
	for _, name := range []string{"plain", "kept for a view"} {
		t.Run(name, func(t *testing.T) {
			o := ingesting(t, vfs.NewMem())
			o.EraseAfter = week
			s, key, began := withoutMerger(t, o), MetaKey([]byte("person")), time.Now()
			check(t, s.eraseIfDue(t.Context(), began))
			applyNext(t, s, func(w *Writes) {
				w.Add(testCopies[0], wideDeltas(10))
				w.Put(key, []byte(secret))
			})
			settle(t, s)
			v := must[*View](t)(s.View())
			applyNext(t, s, func(w *Writes) { w.Put(key, []byte("nobody")) })
			if strings.HasPrefix(name, "kept") {
				settle(t, s)
			}
			check(t, v.Close())
			if check(t, s.eraseIfDue(t.Context(), began.Add(week/2))); !onDisk(t, s, secret) {
				t.Fatal("it is gone before its time")
			}
			if check(t, s.eraseIfDue(t.Context(), began.Add(week))); onDisk(t, s, secret) || !onDisk(t, s, "nobody") {
				t.Error("the old value is still on the disk, or the new one is not")
			}
			merges := s.opts.Merges.Merges()
			if check(t, s.eraseIfDue(t.Context(), began.Add(2*week))); s.opts.Merges.Merges() != merges {
				t.Error("files without deleted data are rewritten")
			}
		})
	}
}
