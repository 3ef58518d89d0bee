package config

import "testing"

func TestDefaultsFitIntoAnyMemory(t *testing.T) {
	for _, memory := range []Size{MinMemory, 300_000_000, 1 << 30, 64 << 30} {
		for _, shards := range []int{1, 8, 64, 256} {
			c := Config{Memory: memory, Shards: shards}.Defaults()
			if c.Heap() < max(minHeap, 2*c.Worker.Memory) {
				t.Errorf("%s for %d shards: a heap of %s for a worker of %s", memory, shards, c.Heap(), c.Worker.Memory)
			}
		}
	}
	without, plenty := Config{Shards: 8}.Defaults(), Config{Shards: 8, Memory: 64 << 30}.Defaults()
	if without.Store.Table != plenty.Store.Table || without.Worker != plenty.Worker || without.Store.Table != 16<<20 {
		t.Errorf("without a limit %+v %+v, with a high one %+v %+v", without.Store, without.Worker, plenty.Store, plenty.Worker)
	}
}

func TestTheCacheFollowsMemory(t *testing.T) {
	for memory, want := range map[Size]Size{0: 128 << 20, MinMemory: 16 << 20, 1 << 30: 64 << 20, 1800 << 20: 258 << 20, 8 << 30: 1856 << 20, 64 << 30: 16192 << 20} {
		if got := (Config{Memory: memory, Shards: 32}).Defaults().Store.Cache; got != want {
			t.Errorf("%s of memory give a cache of %s, want %s", memory, got, want)
		}
	}
}

func TestTheCacheLeavesRoomForSizesThatWereGiven(t *testing.T) {
	for _, c := range []Config{{Worker: Worker{Memory: 7 << 30}}, {Store: Store{Table: 300 << 20}}} {
		c.Memory, c.Shards = 8<<30, 8
		if c = c.Defaults(); c.Store.Cache != 128<<20 || c.Heap() < c.Worker.Memory {
			t.Errorf("%+v leaves a heap of %s for a worker of %s", c.Store, c.Heap(), c.Worker.Memory)
		}
	}
}

func TestOnlyTheDefaultTableGrows(t *testing.T) {
	for given, want := range map[Size]Size{0: 64 << 20, 1 << 20: 1 << 20, 20 << 20: 20 << 20} {
		if _, got := (Config{Memory: 4 << 30, Shards: 32, Store: Store{Table: given}}).Defaults().ActiveTables(); got != want {
			t.Errorf("a table of %s grows to %s, want %s", given, got, want)
		}
	}
}

func TestTheTablesOfAllShardsLeaveTheCacheItsSize(t *testing.T) {
	for _, memory := range []Size{0, MinMemory, 1 << 30} {
		c := Config{Memory: memory, Shards: 8}.Defaults()
		if left := c.BlockCache() - 2*8*c.Store.Table; left != c.Store.Cache || c.BlockCache() > c.Databases() {
			t.Errorf("%s: %s of %s are left for blocks, want %s", memory, left, c.BlockCache(), c.Store.Cache)
		}
	}
}

func TestFetchesGetNoMoreThanALargeWorkerLeaves(t *testing.T) {
	c := Config{Memory: 4 << 30, Shards: 8}.Defaults()
	for _, x := range []struct{ left, want Size }{{1 << 30, 256 << 20}, {32 << 20, 32 << 20}, {0, minFetchMemory}} {
		c.Worker.Memory = c.Heap() - x.left
		if got := c.FetchMemory(); got != x.want {
			t.Errorf("%s are left, and fetches get %s, want %s", x.left, got, x.want)
		}
	}
}

func TestQueuesOfWritesFollowMemory(t *testing.T) {
	for memory, want := range map[Size]Size{0: 64 << 20, MinMemory: 16 << 20, 512 << 20: 32 << 20, 8 << 30: 64 << 20} {
		l := Config{Memory: memory, Shards: 8}.Defaults().Limits
		if l.UnderWay != want || l.Backlog != want || l.PeerQueue != want {
			t.Errorf("%s of memory give %+v, want %s for each queue", memory, l, want)
		}
	}
}
