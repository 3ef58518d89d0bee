package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Records returns what watershed_job_records_total says, by job.
func (c *Commands) Records(r *router.Router) map[string]crdt.Counts {
	out := map[string]crdt.Counts{}
	for name, t := range c.of(func() map[crdt.GenerationID]string { return live(r) }) {
		out[name] = t.counts
	}
	return out
}

// TakenBytes returns how many bytes of commands the node has taken from each region.
func (p *Peers) TakenBytes() map[crdt.RegionID]uint64 {
	const ofBytes = 1 // in peerCounters
	out := map[crdt.RegionID]uint64{}
	for region, b := range p.sum() {
		out[region] = b.counters[ofBytes]
	}
	return out
}

// ByLabel adds up counters that have one label, by its value.
func ByLabel(counters ...*prometheus.CounterVec) map[string]float64 {
	series := make(chan prometheus.Metric, 64)
	go func() {
		defer close(series)
		for _, c := range counters {
			c.Collect(series)
		}
	}()
	out := map[string]float64{}
	for s := range series {
		var m dto.Metric
		if s.Write(&m) == nil {
			out[m.GetLabel()[0].GetValue()] += m.GetCounter().GetValue()
		}
	}
	return out
}
