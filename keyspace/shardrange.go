package keyspace

import (
	"fmt"

	"github.com/zeebo/xxh3"
)

// ShardRange is the consecutive shards that hold the keys of one generation of a job. It has either all shards of the deployment,
// or some of those after shard 0, which every node replicates.
//
// A shard's index is its position in the range. Index i holds the i-th of Count equal ranges of hashes, wherever the range begins.
// So in a range with k times as many shards, the indexes ki to ki+k-1 divide the keys of index i.
type ShardRange struct {
	First ShardID
	Count int
}

// AllShards returns the range of all shards of a deployment that has n.
func AllShards(n int) ShardRange { return ShardRange{Count: n} }

// Narrow reports whether the range leaves out any shard.
func (r ShardRange) Narrow() bool { return r.First > 0 }

// End returns the number of the shard after the last one.
func (r ShardRange) End() int { return int(r.First) + r.Count }

// Has reports whether a shard of the deployment is in the range.
func (r ShardRange) Has(id ShardID) bool { return !r.Narrow() || (r.First <= id && int(id) < r.End()) }

// IDs lists the shards of the range, by index.
func (r ShardRange) IDs() []ShardID {
	ids := Shards(r.Count)
	for i := range ids {
		ids[i] += r.First
	}
	return ids
}

// Tracks reports whether a shard knows the generation, and keeps its points. Shard 0 does that for every job, so that any node can tell
// how far a job has read.
func (r ShardRange) Tracks(id ShardID) bool { return id == 0 || r.Has(id) }

// Trackers lists the shards for which Tracks is true, in order.
func (r ShardRange) Trackers() []ShardID {
	if r.Narrow() {
		return append([]ShardID{0}, r.IDs()...)
	}
	return r.IDs()
}

// Index returns the index of a shard of the range.
func (r ShardRange) Index(id ShardID) ShardID { return id - r.First }

// At returns the shard with an index.
func (r ShardRange) At(index ShardID) ShardID { return r.First + index }

// Of returns the shard of an encoded user key.
func (r ShardRange) Of(key []byte) ShardID { return r.OfHash(xxh3.Hash(key)) }

// OfHash is Of for a key whose xxh3.Hash is known.
func (r ShardRange) OfHash(hash uint64) ShardID { return r.At(ShardOfHash(hash, r.Count)) }

// Split returns the range after each shard of the deployment was divided into that many parts.
func (r ShardRange) Split(parts int) ShardRange {
	return ShardRange{r.First * ShardID(parts), r.Count * parts}
}

// String returns a text such as "shards 5 to 8".
func (r ShardRange) String() string {
	if r.Count == 1 {
		return fmt.Sprint("shard ", r.First)
	}
	return fmt.Sprintf("shards %d to %d", r.First, r.End()-1)
}
