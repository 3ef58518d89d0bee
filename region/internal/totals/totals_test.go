package totals

import (
	"errors"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

type bound struct{ used, most int64 }

func (b *bound) Most() int64    { return b.most }
func (b *bound) Charge(n int64) { b.used += n }
func (b *bound) Give(n int64)   { b.used -= n }
func (b *bound) Take(n int64) error {
	if b.used+n > b.most {
		return errors.New("full")
	}
	b.used += n
	return nil
}

var sets = &crdt.Schema{Ops: []crdt.Op{crdt.OpDistinct}}

func setOf(from, to uint64) []byte {
	cell := crdt.NewCell(sets)
	for i := from; i < to; i++ {
		cell.Add(0, crdt.Int(int64(i)), crdt.Order{})
	}
	return cell.AppendTo(nil)
}

// apply adds one member, so that a view has as many as its index says.
func apply(c *Cache, index uint64) {
	if c.Begin(index); c.Watches(Stage{}, nil) {
		c.Add(Stage{}, nil, setOf(index-1, index))
	}
}

// read reports whether a view finds its total, and whether it has read the slots for that.
func read(t *testing.T, c *Cache, view uint64) (found, added bool) {
	total, err := c.Of(Stage{}, nil, view, func(fits func(int) bool) (*crdt.Running, error) {
		added = true
		sum := crdt.NewRunning(sets)
		if err := sum.MergeEncoded(setOf(0, view)); err != nil || !fits(sum.Size()) {
			return nil, err
		}
		return sum, nil
	})
	if err != nil || (total != nil && total.Counts[0] != int64(view)) {
		t.Errorf("view %d has %+v, %v", view, total, err)
	}
	if total == nil {
		c.Watch(Stage{}, nil)
	}
	return total != nil, added
}

func TestASetThatDoesNotFitIsTriedOnceAndIdleKeysGiveTheirMemoryBack(t *testing.T) {
	for most, fits := range map[int64]bool{2000: false, 1 << 20: true} {
		memory := &bound{most: most}
		c := New(memory, 1000)
		for try := range 3 {
			if found, added := read(t, c, 1000); found != (fits && try > 0) || added != (try == 1) {
				t.Errorf("with %d bytes, read %d: found %t, added up %t", most, try, found, added)
			}
		}
		if n := c.Unfit(crdt.GenerationID{}); (n == 0) != fits {
			t.Errorf("with %d bytes, %d keys do not fit", most, n)
		}
		apply(c, 1000+idleCommands)
		apply(c, 1000+2*idleCommands)
		if memory.used != 0 {
			t.Errorf("%d of %d bytes stay in use", memory.used, most)
		}
	}
}

func TestReadersBesideCommandsFindTheTotalsOfTheirViews(t *testing.T) {
	memory := &bound{most: 1 << 20}
	c := New(memory, 0)
	var readers sync.WaitGroup
	for index := uint64(1); index <= 1000; index++ {
		if apply(c, index); index%300 == 0 {
			c.Forget(Stage{})
		}
		closed := c.Open(index)
		readers.Go(func() {
			defer closed()
			read(t, c, index)
		})
		if index%10 == 0 {
			readers.Wait()
		}
	}
	found, added := read(t, c, 1000)
	if c.Close(); !found || added || memory.used != 0 {
		t.Errorf("found %t, added up %t, and %d bytes stay in use", found, added, memory.used)
	}
}
