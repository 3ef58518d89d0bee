package cost

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/meter"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

// AddLoad fills in the used cores of a report, and the times of the shards that it lists, over the last window. The meter counts waits
// for a core as work, so work is scaled down to the processor time that the node has used.
func (b *Book) AddLoad(load *reportv1.Load) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.steps {
		load.UsedCores += s.cores * s.length.Seconds() / lengthOf(b.steps).Seconds()
	}
	all := sharesOf(b.steps)
	busy, byShard := 0.0, map[uint32][]meter.Key{}
	for key, shares := range all {
		busy += shares[meter.Read] + shardWork(shares)
		byShard[key.Shard] = append(byShard[key.Shard], key)
	}
	scale := 1.0
	if busy > load.UsedCores {
		scale = load.UsedCores / busy
	}
	for _, s := range load.GetShards() {
		for _, key := range byShard[s.GetShard()] {
			shares := all[key]
			if key.Generation != crdt.GenerationID(s.GetGeneration()) {
				s.Others += scale * shares[meter.Apply]
				continue
			}
			s.BusyCores += scale * shardWork(shares)
			if key.Sink != "" && shares[meter.Blocked] > s.SinkBackpressure {
				s.SlowestSink, s.SinkBackpressure = key.Sink, shares[meter.Blocked]
			}
		}
	}
}

// shardWork is the work that more shards would divide.
func shardWork(shares [meter.States]float64) float64 {
	return shares[meter.Apply] + shares[meter.Feed] + shares[meter.Emit]
}
