package worker

import (
	"cmp"
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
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

// commitLag commits offsets, so that standard Kafka tools show how far the job has read.
func (f *feeder) commitLag(ctx context.Context) {
	if f.w.config.Group == "" || f.copied() {
		return
	}
	f.mu.Lock()
	least := make(map[log.Partition]int64)
	for s, at := range f.mu.at {
		off := at.read.Beyond(at.offset)
		if now, ok := least[partition(s)]; !ok || off < now {
			least[partition(s)] = off
		}
	}
	f.mu.Unlock()
	trying, cancel := context.WithTimeout(ctx, sideCallWithin)
	defer cancel()
	if err := f.w.config.Cluster.CommitLag(trying, f.w.config.Group+"-"+f.job.Name+f.suffix, least); err != nil && ctx.Err() == nil {
		f.logger.Debug("the lag could not be committed", "error", err)
	}
}
