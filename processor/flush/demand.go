package flush

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
)

const (
	// AllShards is the Shard of a watch that needs them all.
	AllShards = -1
	// WatchEvery is how often a watch is demanded again, and WatchedFor how long one demand holds.
	WatchEvery, WatchedFor = time.Second, 5 * time.Second
)

// Offsets name the records of sources below an offset each.
type Offsets = map[crdt.Source]int64

// Demand tells a worker that somebody waits for a shard's records. It may be lost or repeated: only freshness depends on it.
type Demand struct {
	Generation crdt.GenerationID // zero in a watch of all jobs
	Shard      int

	// Watch says that all records of the next WatchedFor are waited for.
	Watch bool
	// Below names the records that are waited for, which may be unread yet.
	Below Offsets
	// Without those two, Keys names the records by their keys, which are sorted. None stands for all.
	Keys [][]byte
}

// ByKeys reports whether the demand names keys. Only such a demand is answered: with offsets at which the shard has their records.
func (d Demand) ByKeys() bool { return !d.Watch && len(d.Below) == 0 }
