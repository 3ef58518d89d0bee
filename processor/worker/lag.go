package worker

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/offsets"
)

var lagDesc = prometheus.NewDesc("watershed_source_lag_records",
	"Offsets of the logs that this node reads for a job and has not read yet, markers of transactions included.",
	[]string{"job_name", "origin", "topic"}, nil)

// logs are the partitions of a topic that a job reads here.
type logs struct{ job, origin, topic string }

// Describe implements prometheus.Collector: a worker shows how far it is behind its logs.
func (w *Worker) Describe(out chan<- *prometheus.Desc) { out <- lagDesc }

// Collect implements prometheus.Collector. It leaves out logs whose end is not known.
func (w *Worker) Collect(out chan<- prometheus.Metric) {
	lag := map[logs]int64{}
	w.mu.Lock()
	for _, f := range w.mu.feeders {
		for _, r := range f.report(nil) {
			if r.LogEnd >= 0 {
				lag[logs{cmp.Or(w.mu.names[f.id], f.job.Name), string(r.Source.Region), r.Source.Topic}] += offsets.Between(max(r.Read, r.Offset), r.LogEnd)
			}
		}
	}
	w.mu.Unlock()
	for of, n := range lag {
		out <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(n), of.job, of.origin, of.topic)
	}
}
