package region

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/flow/emission"
)

// gauges returns what the node's reports read from its parts.
func (n *Node) gauges() service.Gauges {
	return service.Gauges{Disk: n.disk, Dead: n.dead, Kafka: n.o.Parts.Held, Waits: n.waits, Counts: n.counts, Meter: n.env.Meter,
		Overloaded: func() bool { return n.slack.Get() > 0 },
		Latencies:  func(job string, now time.Time) []emission.Latency { return n.emissionMetrics.Latencies(job, now) }}
}

func (n *Node) waits(id keyspace.ShardID) []emission.Wait {
	if rows := n.emission(id); rows != nil {
		return rows.Waits()
	}
	return nil
}

// counts reads the metrics whose rates the overview shows.
func (n *Node) counts() map[history.Counter]float64 {
	out := map[history.Counter]float64{}
	for job, records := range n.commands.Records(n.env.Router) {
		for o, count := range records {
			out[history.Counter{Figure: summary.Records, Of: job}] += float64(count)
			if outcome := crdt.Outcome(o); outcome != crdt.Counted {
				out[history.Counter{Figure: outcome.String() + "_" + summary.Records, Of: job}] = float64(count)
			}
		}
	}
	for job, count := range metrics.ByLabel(n.emissionMetrics.SentRows(), n.foldMetrics.SentRows()) {
		out[history.Counter{Figure: summary.Rows, Of: job}] = count
	}
	for region, count := range n.peers.Metrics.TakenBytes() {
		out[history.Counter{Figure: summary.PeerBytes, Of: string(region)}] = float64(count)
	}
	return out
}
