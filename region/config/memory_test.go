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
	if without.Store != plenty.Store || without.Worker != plenty.Worker || without.Store.Table != 16<<20 {
		t.Errorf("without a limit %+v %+v, with a high one %+v %+v", without.Store, without.Worker, plenty.Store, plenty.Worker)
	}
}
