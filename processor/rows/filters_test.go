package rows

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/internal/budget"
)

// scarce is memory that can be used up for a while.
type scarce struct{ err error }

func (s *scarce) Take(int64) error { return s.err }
func (*scarce) Charge(int64)       {}
func (*scarce) Give(int64)         {}
func (*scarce) Most() int64        { return 1 << 20 }

func TestAFilterThatFoundNoMemoryIsMadeAgainFromAPresentView(t *testing.T) {
	memory := &scarce{errors.New("full")}
	f := &Filters{most: 8, slices: map[int64]sliceKeys{}, memory: budget.In(memory)}
	made := &filter{make([]atomic.Uint64, 4)}
	f.put(10, 1, made)
	if !f.get(10, 1).admits(7) {
		t.Fatal("the filter is kept without memory")
	}
	f.Note(2, nil)
	memory.err = nil
	if f.get(10, 2) != nil {
		t.Fatal("readers are not asked for another filter")
	}
	if f.put(10, 1, made); f.get(10, 2) != nil {
		t.Error("a filter is kept that may lack later keys")
	}
	if f.put(10, 2, made); f.get(10, 2) != made {
		t.Error("the filter of the present view is not kept")
	}
}
