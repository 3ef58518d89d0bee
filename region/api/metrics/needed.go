package metrics

import (
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/region/api/demand"
)

// started is when the process began, which its CPU time counts from.
var started = time.Now()

// needed adds to a node's metrics how many nodes its work needs. That follows from the others, so it is computed when they are gathered.
type needed struct {
	others prometheus.Gatherer

	mu      sync.Mutex
	history demand.History
}

// Gather implements prometheus.Gatherer.
func (n *needed) Gather() ([]*dto.MetricFamily, error) {
	families, err := n.others.Gather()
	sums := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			sums[f.GetName()] += m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	now := demand.Sample{
		At: time.Since(started), CPU: time.Duration(sums["process_cpu_seconds_total"] * float64(time.Second)), Cores: float64(runtime.GOMAXPROCS(0)),
		Read: sums["watershed_worker_records_total"], Lag: sums["watershed_source_lag_records"],
		Stored: sums["watershed_shard_disk_bytes"], Room: sums["watershed_disk_free_bytes"] - sums["watershed_disk_reserved_bytes"],
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	var from demand.Sample
	n.history, from = n.history.Next(now)
	return append(families, &dto.MetricFamily{
		Name: proto.String("watershed_nodes_needed"), Type: dto.MetricType_GAUGE.Enum(),
		Help:   proto.String("How many nodes like this one its work needs. The sum over a region's nodes is what the region needs."),
		Metric: []*dto.Metric{{Gauge: &dto.Gauge{Value: proto.Float64(demand.Nodes(from, now))}}},
	}), err
}
