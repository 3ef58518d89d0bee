package spill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

var schema = &crdt.Schema{Ops: []crdt.Op{crdt.OpRecords, crdt.OpMax}}

// cellOf returns the cell of one record with a text.
func cellOf(text string) []byte {
	c := crdt.NewCell(schema)
	c.Touch(0)
	c.Add(1, crdt.Text(text), crdt.Order{})
	return c.AppendTo(nil)
}

func folder(t *testing.T) *Folder {
	d := &Folder{Path: t.TempDir()}
	t.Cleanup(d.Close)
	return d
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func bySlot(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) }

func standsAt(s rows.Stream, d crdt.Delta) bool {
	return crdt.CompareSlots(s.Slot(), d.Slot) == 0 && bytes.Equal(s.Cell(), d.Cell)
}

// fill adds random runs to a store, and returns their sum.
func fill(t *rapid.T, s *Store) []crdt.Delta {
	slots := rapid.Custom(func(t *rapid.T) crdt.Slot {
		return crdt.Slot{Time: rapid.SampledFrom([]int64{crdt.MinTime, -1, 0, 7, crdt.MaxTime}).Draw(t, "time"),
			Key: []byte(rapid.StringMatching("[ab]{0,2}").Draw(t, "key")), Class: rapid.SampledFrom([]uint16{0, 65535}).Draw(t, "class")}
	})
	name := func(s crdt.Slot) string { return fmt.Sprint(s) }
	sum := make(map[string]crdt.Delta)
	for range rapid.IntRange(0, 2*fanIn+5).Draw(t, "runs") {
		var run []crdt.Delta
		for _, slot := range rapid.SliceOfNDistinct(slots, 0, 6, name).Draw(t, "slots") {
			d := crdt.Delta{Slot: slot, Cell: cellOf(strings.Repeat("x", rapid.SampledFrom([]int{1, 2, 3, 5, 8, 3000, blockBytes}).Draw(t, "size")))}
			run = append(run, d)
			if old, ok := sum[name(slot)]; ok {
				var err error
				d.Cell, err = crdt.MergeCells(nil, old.Cell, d.Cell)
				must(t, err)
			}
			sum[name(slot)] = d
		}
		slices.SortFunc(run, bySlot)
		must(t, s.Add(t.Context(), run))
		for i := 1; i < len(s.runs); i++ {
			if len(s.runs[i-1].slots) < 2*len(s.runs[i].slots) {
				t.Fatalf("runs of %d and %d slots are kept apart", len(s.runs[i-1].slots), len(s.runs[i].slots))
			}
		}
	}
	return slices.SortedFunc(maps.Values(sum), bySlot)
}

func TestAStoreGivesEachSlotOnceInOrderWithItsSumWhereverItLies(t *testing.T) {
	dir := folder(t)
	rapid.Check(t, func(t *rapid.T) {
		s := New(Limits{Folder: dir, Held: rapid.SampledFrom([]int{1, 40_000, 1 << 30}).Draw(t, "held")})
		defer s.Close()
		want := fill(t, s)
		all := s.Walk(t.Context())
		for _, d := range want {
			if !all.Next() || !standsAt(all, d) {
				t.Fatalf("the walk does not stand at %v: %v", d.Slot, all.Err())
			}
		}
		if all.Next() || all.Err() != nil {
			t.Fatalf("the walk does not end: %v", all.Err())
		}
		open, err := s.Cursors(t.Context())
		must(t, err)
		cursors, err := open()
		must(t, err)
		c := cursors[0]
		for _, d := range rapid.Permutation(append(slices.Clone(want), crdt.Delta{Slot: crdt.Slot{Time: crdt.MinTime}})).Draw(t, "jumps") {
			if rapid.Bool().Draw(t, "between") {
				d.Slot.Key = append(bytes.Clone(d.Slot.Key), 'c')
			}
			at, _ := slices.BinarySearchFunc(want, d, bySlot)
			for i, live := at, c.SeekGE(d.Slot); i < at+2; i, live = i+1, c.Next() {
				if live != (i < len(want)) || live && !standsAt(c, want[i]) {
					t.Fatalf("wrong slot %d steps after a jump to %v: %v", i-at, d.Slot, c.Err())
				}
			}
		}
	})
	if n := dir.Files(); n > 0 {
		t.Errorf("closed stores have %d files", n)
	}
}

// putDown puts that many slots, from the last to the first.
func putDown(ctx context.Context, s *Store, slots int) error {
	for i := slots; i > 0; i-- {
		if err := s.Put(ctx, crdt.Slot{Time: int64(i)}, cellOf("")); err != nil {
			return err
		}
	}
	return nil
}

func count(s rows.Stream) (n int, err error) {
	for s.Next() && s.Slot().Time == int64(n+1) {
		n++
	}
	return n, s.Err()
}

func TestFilesStayFewAndHaveNoNames(t *testing.T) {
	const slots = fanIn*fanIn + 2*fanIn + 3
	dir := folder(t)
	s := New(Limits{Folder: dir, Held: 1})
	must(t, putDown(t.Context(), s, slots))
	if names, err := os.ReadDir(dir.Path); dir.Files() != 1+2+3 || len(names) > 0 || err != nil {
		t.Errorf("%d files are open, and the folder has %v, %v", dir.Files(), names, err)
	}
	if n, err := count(s.Walk(t.Context())); n != slots || err != nil {
		t.Errorf("%d slots, %v", n, err)
	}
}

func TestADamagedFileFailsTheWalk(t *testing.T) {
	s := New(Limits{Folder: folder(t), Held: 5 * slotBytes})
	must(t, putDown(t.Context(), s, 20))
	f := s.files[1]
	_, err := f.WriteAt([]byte{0x55}, int64(f.blocks[0].size-1))
	must(t, err)
	if n, err := count(s.Walk(t.Context())); !errors.Is(err, ErrDisk) {
		t.Errorf("%d slots, %v", n, err)
	}
}

func TestWithoutAFolderSlotsStayInMemoryUpToABound(t *testing.T) {
	s := New(Limits{Folder: &Folder{Path: filepath.Join(t.TempDir(), "missing")}, Held: 1, MaxHeld: 100 * slotBytes})
	must(t, putDown(t.Context(), s, 50))
	if n, err := count(s.Walk(t.Context())); n != 50 || err != nil {
		t.Errorf("%d slots, %v", n, err)
	}
	s.Close()
	if err := putDown(t.Context(), s, 100); !errors.Is(err, ErrDisk) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("beyond the bound: %v", err)
	}
}

func TestSlotsThatTheDiskRefusesStayInMemory(t *testing.T) {
	const largest = 32 << 20 // far above the files that go test itself writes
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	s := New(Limits{Folder: &Folder{Path: t.TempDir()}, Held: 1, MaxHeld: 2 * largest})
	defer s.Close()
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: largest, Max: limit.Max})) // for the whole process, so this test runs alone
	err := s.Put(t.Context(), crdt.Slot{Time: 1}, make([]byte, largest))
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	must(t, err)
	if files := s.limits.Folder.Files(); files != 0 {
		t.Errorf("%d files are open", files)
	}
	if n, err := count(s.Walk(t.Context())); n != 1 || err != nil {
		t.Errorf("%d slots, %v", n, err)
	}
}

func FuzzDecodeBlock(f *testing.F) {
	f.Add([]byte{0, 0, 1, 'k', 1, 'c', 5, 1, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if slots, err := decodeBlock(nil, b, 0); err == nil && runOf(slots).bytes-len(slots)*(slotBytes-4) > len(b) {
			t.Errorf("%d bytes give %v", len(b), slots)
		}
	})
}
