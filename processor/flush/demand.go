package flush

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
)

const (
	// AllShards is the Shard of a Watch or Follow that needs them all.
	AllShards = -1
	// WatchEvery is how often a watch is demanded again, and WatchedFor how long one demand holds.
	WatchEvery, WatchedFor = time.Second, 5 * time.Second
)

// Offsets name the records of sources below an offset each.
type Offsets = map[crdt.Source]int64

// Demand tells a worker that somebody waits for a shard's records. It may be lost or repeated: only freshness depends on it.
type Demand struct {
	Generation crdt.GenerationID // zero in a Watch or Follow of all jobs
	Shard      int

	// Watch says that all records of the next WatchedFor are waited for.
	Watch bool
	// Follow says that queries read the rows during the next WatchedFor. It matters only beside other regions; see Batch.Followed.
	Follow bool
	// Remote says that a Follow came from another region. Every other Watch and Follow is passed on to those.
	Remote bool
	// Below names the records that are waited for, which may be unread yet.
	Below Offsets
	// BulkUpTo is 0, or says that a consistent job's next cut has all records of Below up to this time; see record.BulkStamp.
	BulkUpTo int64
	// Without any of those, Keys names the records by their keys, which are sorted. None stands for all.
	Keys [][]byte
}

// Lasts reports whether the demand holds for WatchedFor.
func (d Demand) Lasts() bool { return d.Watch || d.Follow }

// ByKeys reports whether the demand names keys. Only such a demand is answered: with offsets at which the shard has their records.
func (d Demand) ByKeys() bool { return !d.Lasts() && len(d.Below) == 0 }
