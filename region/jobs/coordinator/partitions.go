package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
)

// Counting is what Logs offer that can tell the numbers of partitions at little cost.
type Counting interface {
	// Partitions returns how many partitions some topics have at this moment. It may leave out those that don't exist or can't grow.
	Partitions(ctx context.Context, topics ...string) (map[string]int32, error)
}

// expireIfGrown ends the last look at the topics if one has got more partitions, since workers wait for those. It asks about once in a tick.
func (t *topics) expireIfGrown(ctx context.Context, logs Logs, tick time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	counting, ok := logs.(Counting)
	if !ok || min(time.Since(t.looked), time.Since(t.counted)) < tick/2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, tick)
	defer cancel()
	counts, _ := counting.Partitions(ctx, lists.SortedKeys(t.known)...) // the next look reports a log that does not answer
	t.counted = time.Now()
	for name, n := range counts {
		if n > t.known[name].Partitions {
			t.looked = time.Time{}
		}
	}
}

// ForgoesPartitions reports whether a generation's workers must not wait for an origin's new partitions. A region that is given up registers
// none, and its copies are read to their ends. Beside a stopped source they may wait for a seal, and that source holds time back anyway.
// state is that of shard 0.
func ForgoesPartitions(state *shard.State, id crdt.GenerationID, origin, self crdt.RegionID) bool {
	if origin == self {
		return len(state.Catalog().Stopped(id)) > 0
	}
	return state.Regions().Removed(origin) || slices.ContainsFunc(Unfinished(state), func(log crdt.Source) bool { return log.Region == origin })
}
