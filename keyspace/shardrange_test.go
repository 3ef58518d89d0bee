package keyspace

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestAWiderRangeDividesTheKeysOfEachShard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		small := rapid.IntRange(1, 40)
		r := ShardRange{ShardID(small.Draw(t, "first") - 1), small.Draw(t, "count")}
		k, key := small.Draw(t, "factor"), rapid.SliceOf(rapid.Byte()).Draw(t, "key")
		wider, home := ShardRange{ShardID(small.Draw(t, "new first")), k * r.Count}, r.Of(key)
		if !r.Has(home) || !slices.Contains(r.IDs(), home) {
			t.Fatalf("the key is on shard %d, outside of %v", home, r)
		}
		if parent := r.At(wider.Index(wider.Of(key)) / ShardID(k)); parent != home {
			t.Errorf("the key comes from shard %d, want %d", parent, home)
		}
		if part := r.Split(k).Of(key); part/ShardID(k) != home {
			t.Errorf("a split moves the key from shard %d to %d", home, part)
		}
	})
}
