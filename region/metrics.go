package region

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/flow/consistency"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/flow/feeding"
	"github.com/watershed-db/watershed/region/flow/folding"
)

// registerMetrics registers the node's metrics that its parts don't register themselves.
func (n *Node) registerMetrics() {
	r, router := n.metrics, n.env.Router
	r.Node.MustRegister(metrics.Jobs(router, n.commands), metrics.Shards(router), n.commands, n.peers.Metrics,
		metrics.Owners(n.o.Config.Shards, n.owners.Shard, n.owners.exchange), n.host.Log().Syncs(),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "watershed_disk_free_bytes", Help: "Free space where the node's data is."},
			func() float64 { return float64(n.disk.Free()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "watershed_disk_reserved_bytes",
			Help: "Free space below which the node takes no new writes."}, func() float64 { return float64(n.disk.Floor()) }))
	r.Shards.MustRegister(metrics.ShardJobs(router), n.peers.Metrics.Shards())
	n.freshness.Register(r.Node)
	metrics.RegisterRaft(r.Node, n.host)
}

// makeTaskMetrics makes the metrics that the tasks of all shards share.
func (n *Node) makeTaskMetrics() {
	n.foldMetrics = folding.NewMetrics(n.metrics.Node)
	n.emissionMetrics = emission.NewMetrics(n.metrics.Node)
	n.feedingMetrics = feeding.NewMetrics(n.metrics.Node)
	n.consistencyMetrics = consistency.NewMetrics(n.metrics.Node)
}
