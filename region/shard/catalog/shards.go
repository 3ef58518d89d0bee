package catalog

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
)

// ShardsOf returns the range of a generation in a deployment with that many shards. That is all of them if the generation is unknown.
func (r *Catalog) ShardsOf(id crdt.GenerationID, shards int) keyspace.ShardRange {
	if at := r.PositionOf(id); at > 0 {
		return job.ShardsOf(r.entries[at-1].Pinned, shards)
	}
	return keyspace.AllShards(shards)
}

// TrackedBy reports whether a shard is told of the entry's generation.
func (e Entry) TrackedBy(id keyspace.ShardID) bool { return job.PinnedShards(e.Pinned).Tracks(id) }

// place returns the pins of a job's new generation with its range. It gets that of the serving one, unless the pins ask for another
// number of shards. The first generation gets all shards by default.
func (r *Catalog) place(name string, pins []job.Pinned, shards int) []job.Pinned {
	serving, _ := r.Serving(name)
	placed := job.PinnedShards(serving.Pinned)
	switch count := job.PinnedShards(pins).Count; {
	case count == 0 || count == placed.Count:
	case count >= shards:
		placed = keyspace.ShardRange{}
	default:
		placed = leastLoaded(r.loads(name, shards), count)
	}
	return job.WithShards(pins, placed)
}

// loads counts the narrow jobs on each shard, except one. The generations of a job count once for each range that they have.
func (r *Catalog) loads(except string, shards int) []int {
	type use struct {
		job    string
		shards keyspace.ShardRange
	}
	loads, counted := make([]int, shards), map[use]bool{}
	for _, e := range r.live {
		u := use{r.LineageOf(e).Job, job.PinnedShards(e.Pinned)}
		if u.job == except || counted[u] {
			continue
		}
		counted[u] = true
		for id := int(u.shards.First); id < min(u.shards.End(), shards); id++ {
			loads[id]++
		}
	}
	return loads
}

// leastLoaded returns the first of the narrow ranges whose shards have the least load together. count is below the number of shards.
func leastLoaded(loads []int, count int) keyspace.ShardRange {
	best := keyspace.ShardRange{First: 1, Count: count}
	load, least := 0, 0 // relative to the first range
	for first := 2; first+count <= len(loads); first++ {
		load += loads[first+count-1] - loads[first-1]
		if load < least {
			best.First, least = keyspace.ShardID(first), load
		}
	}
	return best
}
