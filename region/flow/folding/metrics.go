package folding

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics counts what the folds of a node's shards do.
type Metrics struct {
	events, refused, warnings, rows *prometheus.CounterVec
	waiting                         *prometheus.GaugeVec

	mu      sync.Mutex
	running map[string]int // shards, by job
}

// NewMetrics returns metrics that are registered with r, unless that is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	job := []string{"job_name"}
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, job)
	}
	m := &Metrics{running: map[string]int{},
		events:   counter("watershed_fold_events_total", "Events that this node has folded and logged."),
		refused:  counter("watershed_fold_refused_total", "Events and timers for which the fold raised an error."),
		warnings: counter("watershed_fold_warnings_total", "Times that the fold was seen to do what may lose data; job show says what."),
		rows:     counter("watershed_fold_sent_rows_total", "Rows of the fold that a sink has taken, once for each sink."),
		waiting: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_fold_waiting_shards",
			Help: "Shards that this node leads and whose fold or rows wait; job show says why.", ConstLabels: prometheus.Labels{"reason": "fold"}}, job),
	}
	if r != nil {
		r.MustRegister(m.events, m.refused, m.warnings, m.rows, m.waiting)
	}
	return m
}

// SentRows returns the counter of rows that sinks have taken, by job.
func (m *Metrics) SentRows() *prometheus.CounterVec { return m.rows }

// begin creates a job's series before anything happens: a rate needs a first value.
func (m *Metrics) begin(job string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[job]++
	m.waiting.WithLabelValues(job)
	for _, c := range []*prometheus.CounterVec{m.events, m.refused, m.warnings, m.rows} {
		c.WithLabelValues(job)
	}
}

// end removes the series of a deleted job with its last shard.
func (m *Metrics) end(job string, deleted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[job]--
	if m.running[job] > 0 {
		return
	}
	if delete(m.running, job); deleted {
		m.waiting.DeleteLabelValues(job)
		for _, c := range []*prometheus.CounterVec{m.events, m.refused, m.warnings, m.rows} {
			c.DeleteLabelValues(job)
		}
	}
}
