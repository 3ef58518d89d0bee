package keyspace

import (
	"math/bits"

	"github.com/zeebo/xxh3"
)

// ShardID numbers a shard of a deployment, from 0. It names a fixed hash range of keys, the same in every region.
type ShardID uint32

// ShardOf returns the shard of an encoded user key. shards, their number, is at least 1. Shard i holds the i-th of
// equal ranges of the key's 64-bit hash, so k times as many shards divide each one into k.
func ShardOf(key []byte, shards int) ShardID { return ShardOfHash(xxh3.Hash(key), shards) }

// ShardOfHash is ShardOf for a key whose xxh3.Hash is known.
func ShardOfHash(hash uint64, shards int) ShardID {
	hi, _ := bits.Mul64(hash, uint64(shards))
	return ShardID(hi)
}

// Shards returns the ids of that many shards, in order.
func Shards(n int) []ShardID {
	ids := make([]ShardID, n)
	for i := range ids {
		ids[i] = ShardID(i)
	}
	return ids
}
