package repair

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
)

// addNames gives a Sorter entries with different names.
func addNames(t *testing.T, s *Sorter, count int) {
	for i := range count {
		if err := s.Add(&Entry{Name: Name{Key: fmt.Append(nil, "key ", i)}, Kind: Version}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestASorterSpillsSoonerWhenTheNodesMemoryHasNoRoom(t *testing.T) {
	const count = runEntries - 1
	for limit, spills := range map[int64]bool{64 << 20: false, 0: true} {
		memory := &budgettest.Memory{Limit: limit}
		s := NewSorter(t.TempDir(), ByWindow, memory)
		addNames(t, s, count)
		if used := memory.Used(); (len(s.runs) > 0) != spills || used < runStep || (used < 2*runStep) != spills {
			t.Errorf("of %d bytes it holds %d, and has %d runs", limit, used, len(s.runs))
		}
		drained := 0
		err := s.Drain(func(*Entry) error {
			drained++
			return nil
		})
		s.Close()
		if err != nil || drained != count || memory.Used() != 0 {
			t.Errorf("it gives %d entries, and keeps %d bytes: %v", drained, memory.Used(), err)
		}
	}
}

func TestAnIndexKeepsNoBufferForABlockOnDisk(t *testing.T) {
	versions := NewSorter(t.TempDir(), ByWindow, nil)
	defer versions.Close()
	addNames(t, versions, 30_000)
	index, err := NewIndex(t.TempDir(), versions)
	if err != nil {
		t.Fatal(err)
	}
	defer index.Close()
	kept := 0
	for _, b := range index.blocks {
		kept += cap(b.run.tail)
	}
	if len(index.blocks) < 10 || kept > index.Bytes() {
		t.Errorf("%d blocks keep %d bytes, and it reports %d", len(index.blocks), kept, index.Bytes())
	}
}
