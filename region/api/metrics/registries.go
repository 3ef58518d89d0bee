package metrics

import (
	"net/http"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Registries hold a node's series.
type Registries struct {
	Node *prometheus.Registry
	// Shards has what Node adds up, shard by shard.
	Shards *prometheus.Registry
}

// NewRegistries returns registries with the process's own metrics.
func NewRegistries(version string) *Registries {
	r := &Registries{prometheus.NewRegistry(), prometheus.NewRegistry()}
	built := prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_build_info", Help: "Always 1; the labels say which build the node runs.",
		ConstLabels: prometheus.Labels{"version": version, "go_version": runtime.Version()}})
	built.Set(1)
	r.Node.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), built)
	return r
}

// Page serves Node, and adds how many nodes are needed.
func (r *Registries) Page() http.Handler { return page(&needed{others: r.Node}) }

// ShardsPage serves Shards.
func (r *Registries) ShardsPage() http.Handler { return page(r.Shards) }

func page(g prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(g, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, CoalesceGather: true})
}
