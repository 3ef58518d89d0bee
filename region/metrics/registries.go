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
	Now *prometheus.Registry
	// Old has the first release's metrics, which those in Now replace. Most of them grow with jobs times shards times
	// regions.
	Old *prometheus.Registry
	// Shards has what Now adds up, shard by shard.
	Shards *prometheus.Registry
}

// NewRegistries returns registries with the process's own metrics.
func NewRegistries(version string) *Registries {
	r := &Registries{prometheus.NewRegistry(), prometheus.NewRegistry(), prometheus.NewRegistry()}
	built := prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_build_info", Help: "Always 1; the labels say which build the node runs.",
		ConstLabels: prometheus.Labels{"version": version, "go_version": runtime.Version()}})
	built.Set(1)
	r.Now.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), built)
	return r
}

// Page serves Now and Old, or Now alone if the query says old=no. Either way it adds how many nodes are needed.
func (r *Registries) Page() http.Handler {
	current := &needed{others: r.Now}
	all, now := page(prometheus.Gatherers{current, r.Old}), page(current)
	return http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		if in.URL.Query().Get("old") == "no" {
			now.ServeHTTP(w, in)
			return
		}
		all.ServeHTTP(w, in)
	})
}

// ShardsPage serves Shards.
func (r *Registries) ShardsPage() http.Handler { return page(r.Shards) }

func page(g prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(g, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, CoalesceGather: true})
}
