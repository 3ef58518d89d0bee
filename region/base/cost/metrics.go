package cost

import "github.com/prometheus/client_golang/prometheus"

var (
	busyDesc = prometheus.NewDesc("watershed_job_busy_seconds_total",
		"Time that this node has worked for a stage, by kind of work: read, function, apply, feed or emit.", []string{"job_name", "stage", "work"}, nil)
	stateDesc = prometheus.NewDesc("watershed_job_state_bytes",
		"Estimated size of a stage's state, in the shards that this node leads.", []string{"job_name", "stage"}, nil)
	backpressureDesc = prometheus.NewDesc("watershed_job_backpressure_ratio",
		"Share of the last minute in which a stage's most affected task on this node has waited for its output to be taken.", []string{"job_name", "stage"}, nil)
)

// Collector exports a Book.
type Collector struct {
	Book *Book
	Jobs func() []Job // with their sizes, and each name once
}

// Describe implements prometheus.Collector.
func (Collector) Describe(out chan<- *prometheus.Desc) {
	out <- busyDesc
	out <- stateDesc
	out <- backpressureDesc
}

// Collect implements prometheus.Collector.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	for _, j := range c.Book.Recent(c.Jobs()) {
		for _, s := range j.GetStages() {
			out <- prometheus.MustNewConstMetric(stateDesc, prometheus.GaugeValue, float64(s.GetCost().GetStateBytes()), j.GetName(), s.GetStage())
			out <- prometheus.MustNewConstMetric(backpressureDesc, prometheus.GaugeValue, s.GetCost().GetBackpressure(), j.GetName(), s.GetStage())
		}
	}
	for _, m := range c.Book.totals() {
		out <- m
	}
}

func (b *Book) totals() (list []prometheus.Metric) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for job, busy := range b.busy {
		for of, seconds := range busy {
			list = append(list, prometheus.MustNewConstMetric(busyDesc, prometheus.CounterValue, seconds, job, of.stage, of.work.String()))
		}
	}
	return list
}
