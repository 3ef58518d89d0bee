package cache

import (
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
)

// tenEntries returns a pool with room for ten entries of cycle.
func tenEntries() (*Pool, *budgettest.Memory) {
	memory := &budgettest.Memory{Limit: 10 * (entryBytes + 100)}
	return NewPool(memory), memory
}

// cycle visits some keys for a number of rounds, and returns the hits of the last.
func cycle(t *Table[int, int], keys, rounds int) (hits int) {
	for range rounds {
		hits = 0
		for key := range keys {
			if t.Get(key) != nil {
				hits++
			} else {
				t.Put(key, new(key), 100)
			}
		}
	}
	return hits
}

func TestACycleThatExceedsTheMemoryHitsWhatFits(t *testing.T) {
	pool, memory := tenEntries()
	table := NewTable[int, int](pool)
	cycle(table, 30, 5)
	if got, want := pool.Stats(), (Stats{Hits: 40, Misses: 110, Rejections: 100, Entries: 10, Bytes: memory.Limit}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	table.Clear()
	memory.WantReleased(t, memory.Limit)
}

func TestAnIdleTableMakesRoomForABusyOne(t *testing.T) {
	pool, _ := tenEntries()
	idle, busy := NewTable[int, int](pool), NewTable[int, int](pool)
	cycle(idle, 10, 1)
	if hits := cycle(busy, 7, 2*idleRounds); hits != 7 || idle.Len() != 3 || pool.Stats().Evictions != 7 {
		t.Errorf("%d hits, %d idle entries, %+v", hits, idle.Len(), pool.Stats())
	}
}

func TestOtherHoldersEvictTheLeastRecentlyUsedEntryAtOnce(t *testing.T) {
	pool, _ := tenEntries()
	table := NewTable[int, int](pool)
	cycle(table, 10, 1)
	table.Get(0)
	evicted := table.Peek(1)
	if err := pool.Take(1); err != nil || table.Len() != 9 || table.Peek(1) != nil {
		t.Errorf("%v, with %d entries left", err, table.Len())
	}
	if !table.Put(1, new(1), 0) || table.Resize(1, evicted, 0) {
		t.Error("an evicted value passes for its successor")
	}
}

func TestAnIdleEntryThatGrowsMayEvictItself(t *testing.T) {
	pool, memory := tenEntries()
	table := NewTable[int, int](pool)
	cycle(table, 10, 1)
	cycle(table, 9, 2*idleRounds)
	if table.Resize(9, table.Peek(9), 101) || table.Len() != 9 {
		t.Errorf("%d entries are left", table.Len())
	}
	table.Clear()
	memory.WantReleased(t, memory.Limit)
}

func TestWhatCannotFitEvictsNothing(t *testing.T) {
	pool, memory := tenEntries()
	table, half := NewTable[int, int](pool), memory.Limit/2
	cycle(table, 10, 1)
	if err := pool.Take(half); err != nil || pool.Stats().Refusals != 0 {
		t.Fatalf("%v, %+v", err, pool.Stats())
	}
	for range 10 * idleRounds {
		table.Miss()
	}
	if pool.Take(half+1) == nil || table.Put(10, new(10), int(half)) || table.Len() != 5 || pool.Stats().Refusals != 1 {
		t.Errorf("beside another holder: %+v", pool.Stats())
	}
	pool.Give(half)
	if err := pool.Take(half + 1); err != nil || table.Len() != 4 {
		t.Errorf("once that has gone: %v, %+v", err, pool.Stats())
	}
}
