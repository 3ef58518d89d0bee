package worker

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestNoTimePassesUntilTheShardsKnowANewPartition(t *testing.T) {
	t.Parallel()
	for name, forgoes := range map[string]bool{"it is registered": false, "it is given up": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, 2)
			var givenUp atomic.Bool
			b.configure = func(c *Config) {
				c.Partitions = func(ctx context.Context, _ crdt.RegionID, topics []string) (map[string]int32, error) {
					return b.client.Partitions(ctx, topics...)
				}
				c.ForgoesPartitions = func(crdt.GenerationID, crdt.RegionID) bool { return givenUp.Load() }
			}
			if err := b.client.GrowTopic(t.Context(), "events", 3, 0); err != nil {
				t.Fatal(err)
			}
			b.produce(10, event)
			b.start()
			defer b.stop()
			b.await("the worker says what it waits for", func() bool {
				return slices.ContainsFunc(b.region.reports, func(r Report) bool { return strings.Contains(r.Waits, "new partition 2 of topic events") })
			})

			added := b.sources[0].ID
			added.Partition = 2
			b.region.mu.Lock()
			for i, s := range b.region.shards {
				if least := min(s.points[b.sources[0].ID].Watermark, s.points[b.sources[1].ID].Watermark); least != crdt.MinTime || len(s.idle) > 0 {
					t.Errorf("shard %d has the watermark %d, and %d idle sources", i, least, len(s.idle))
				}
				if !forgoes {
					s.points[added] = crdt.FirstPoint(added, 0)
				}
			}
			b.region.mu.Unlock()
			givenUp.Store(forgoes)
			b.await("the records count", func() bool { return b.counted() == 10 })
		})
	}
}
