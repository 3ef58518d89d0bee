package totals

import (
	"errors"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// sets makes one row, which counts distinct values in the window that ends at 1.
var sets = &rows.Maker{Windows: plan.Windows{
	Window:     keyspace.Window{Kind: keyspace.Hopping, Size: 100, Every: 1},
	Aggregates: []plan.Aggregate{{Op: crdt.OpDistinct}},
}}

// setOf returns a slot with some members. They are spread over the window's slices.
func setOf(from, to uint64) crdt.Delta {
	cell := crdt.NewCell(sets.Schema())
	for i := from; i < to; i++ {
		cell.Add(0, crdt.Int(int64(i)), crdt.Order{})
	}
	return crdt.Delta{Slot: crdt.Slot{Time: 1 + int64(from%100)}, Cell: cell.AppendTo(nil)}
}

// apply adds one member, so that a view has as many as its index says.
func apply(c *Cache, index uint64) {
	if c.Begin(index); c.Watches(Stage{}, Scope{}) {
		c.Add(Stage{}, Scope{}, []crdt.Delta{setOf(index-1, index)})
	}
}

type members struct {
	*rows.Maker
	n     uint64
	added bool
}

func (m *members) AddUp(_ [][]byte, _, _ int64, add func(crdt.Slot, []byte) error) error {
	m.added = true
	d := setOf(0, m.n)
	return add(d.Slot, d.Cell)
}

// read reports whether a view finds its total, and whether it has read the slots for that.
func read(t *testing.T, c *Cache, scope Scope, view uint64) (found, added bool) {
	source := &members{Maker: sets, n: view}
	r := &Read{Scope: scope, View: view, Until: 100, Ceiling: crdt.MaxTime, Recurs: true, Source: source}
	list, found, err := c.Of(r)
	var count int64
	if found {
		err = sets.NewTotalRows(rows.Span{To: 1}, func(row *rows.Row) error {
			count = row.Values[0].Int()
			return nil
		}).MakeAll(list)
	} else {
		c.Watch(r)
	}
	if err != nil || (found && count != int64(view)) {
		t.Errorf("view %d has %d members, %v", view, count, err)
	}
	return found, source.added
}

func TestASetThatDoesNotFitIsTriedOnceAndIdleKeysGiveTheirMemoryBack(t *testing.T) {
	for most, fits := range map[int64]bool{2 * headroom: false, 1 << 20: true} {
		memory := &budgettest.Memory{Limit: most}
		c := New(memory, 1000)
		for try := range 3 {
			if found, added := read(t, c, Scope{}, 1000); found != (fits && try > 0) || added != (try == 1) {
				t.Errorf("with %d bytes, read %d: found %t, added up %t", most, try, found, added)
			}
		}
		if n := c.Unfit(crdt.GenerationID{}); (n == 0) != fits {
			t.Errorf("with %d bytes, %d keys do not fit", most, n)
		}
		apply(c, 1000+idleCommands)
		apply(c, 1000+2*idleCommands)
		memory.WantReleased(t, headroom)
	}
}

func TestAStageThatDoesNotFitIsSeldomTriedAgain(t *testing.T) {
	c := New(&budgettest.Memory{Limit: 2 * headroom}, 1000)
	tries := 0
	for range 2 * restingReads {
		if _, added := read(t, c, AllKeys, 1000); added {
			tries++
		}
	}
	if tries != 2 {
		t.Errorf("%d tries", tries)
	}
}

func TestAStageStaysThroughALongStepAndGoesOnceNobodyReadsItsWindows(t *testing.T) {
	memory := &budgettest.Memory{Limit: 1 << 30}
	c := New(memory, 1)
	read(t, c, AllKeys, 1)
	read(t, c, AllKeys, 1)
	closed := c.Open(1)
	const last = 3 * idleCommands
	for index := uint64(2); index <= last; index++ {
		apply(c, index)
	}
	if waiting := c.watcher(Stage{}, AllKeys).gainBytes; waiting > 2*maxGainBytes {
		t.Errorf("%d bytes of gains wait", waiting)
	}
	for _, view := range []uint64{1, last} {
		if found, added := read(t, c, AllKeys, view); !found || added {
			t.Errorf("view %d: found %t, added up %t", view, found, added)
		}
	}
	closed()
	c.Follow(Stage{}, 101, crdt.MinTime)
	apply(c, last+idleCommands)
	apply(c, last+2*idleCommands)
	memory.WantReleased(t, maxGainBytes)
}

func TestReadersBesideCommandsFindTheTotalsOfTheirViews(t *testing.T) {
	memory := &budgettest.Memory{Limit: 1 << 20}
	c := New(memory, 0)
	var readers sync.WaitGroup
	for index := uint64(1); index <= 1000; index++ {
		if apply(c, index); index%300 == 0 {
			c.Forget(Stage{})
		} else if index%73 == 0 {
			c.Add(Stage{}, Scope{}, nil)
		}
		closed := c.Open(index)
		readers.Go(func() {
			defer closed()
			read(t, c, Scope{}, index)
		})
		if index%10 == 0 {
			readers.Wait()
		}
	}
	if found, added := read(t, c, Scope{}, 1000); !found || added {
		t.Errorf("found %t, added up %t", found, added)
	}
	c.Close()
	memory.WantReleased(t, headroom)
}

func TestAKeyIsReportedAsUnfitOnlyWhileItsChangesAreRead(t *testing.T) {
	c := New(&budgettest.Memory{Limit: 2 * headroom}, 1000)
	expect := func(when string, want uint64) {
		t.Helper()
		if got := c.Unfit(crdt.GenerationID{}); got != want {
			t.Errorf("%s, %d keys are reported", when, got)
		}
	}
	scan := &Read{View: 1000, Until: 100, Ceiling: crdt.MaxTime, Recurs: true, Scan: true, Source: &members{Maker: sets, n: 1000}}
	c.Watch(scan)
	if _, found, err := c.Of(scan); found || err != nil {
		t.Fatalf("found %t, %v", found, err)
	}
	c.Watch(scan)
	expect("after a scan", 0)
	read(t, c, Scope{}, 1000)
	expect("after a read of the key", 1)
	c.Follow(Stage{}, 101, crdt.MinTime)
	expect("after its window has closed", 0)
}

func TestAnEntryThatIsReplacedWhileItLoadsIsNotTakenForTooLarge(t *testing.T) {
	c := New(nil, 1000)
	r := &Read{Scope: AllKeys, View: 1000, Ceiling: 200, Recurs: true, Source: &members{Maker: sets, n: 1000}}
	c.Watch(r)
	e, _ := c.find(r)
	c.Watch(&Read{Scope: AllKeys, Last: 201, Ceiling: 400, Recurs: true})
	if _, err := c.fill(e, r); !errors.Is(err, errUncached) || e.stage.resting != 0 {
		t.Errorf("%v, and %d reads do without totals", err, e.stage.resting)
	}
}

func TestAReadThatACutOvertakesUsesNoTotalOfALaterView(t *testing.T) {
	c := New(nil, 1)
	read(t, c, Scope{}, 1)
	read(t, c, Scope{}, 1)
	c.Begin(2)
	c.Add(Stage{}, Scope{}, nil)
	defer c.Open(2)()
	early := &Read{View: 2}
	e, s := c.find(early)

	c.Begin(3)
	c.Follow(Stage{}, 1, 1)
	if _, found, err := c.Of(&Read{View: 3, After: 1, Source: &members{Maker: sets, n: 1}}); !found || err != nil {
		t.Fatalf("found %t, %v", found, err)
	}
	if list, _, err := c.totalsOf(e, s, early); !errors.Is(err, errUncached) {
		t.Errorf("%d totals, %v", len(list), err)
	}
}
