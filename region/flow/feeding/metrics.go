package feeding

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region/shard"
)

// Metrics count what the feeders of a node have done.
type Metrics struct {
	rows, replacing, failures *prometheus.CounterVec

	mu      sync.Mutex
	running map[labels]int // feeders
}

type labels struct{ job, stage string }

// series are the metrics of one stage.
type series struct {
	labels
	rows, replacing, failures prometheus.Counter
}

// stageName returns what metrics and stalls call a later stage.
func stageName(g *shard.StageView) string {
	return g.Spec.Label()
}

// NewMetrics returns metrics, registered with r unless that is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"job_name", "stage"})
	}
	m := &Metrics{running: map[labels]int{},
		rows:      counter("watershed_stage_fed_rows_total", "Rows that were read to feed the stage. Replacing reads rows again."),
		replacing: counter("watershed_stage_replacing_seconds_total", "Time spent recomputing state of the stage that no difference could correct."),
		failures:  counter("watershed_stage_feed_failures_total", "Tries to feed the stage that a shard did not take, and that were made again."),
	}
	if r != nil {
		r.MustRegister(m.rows, m.replacing, m.failures)
	}
	return m
}

// begin creates a stage's series before anything happens, because a rate needs a first value.
func (m *Metrics) begin(job, stage string) series {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[labels{job, stage}]++
	return series{labels{job, stage}, m.rows.WithLabelValues(job, stage), m.replacing.WithLabelValues(job, stage), m.failures.WithLabelValues(job, stage)}
}

// end is begin's counterpart. It drops the series with the last feeder of a generation that is gone.
func (m *Metrics) end(s series, gone bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[s.labels]--
	if m.running[s.labels] > 0 {
		return
	}
	delete(m.running, s.labels)
	if gone {
		m.rows.DeleteLabelValues(s.job, s.stage)
		m.replacing.DeleteLabelValues(s.job, s.stage)
		m.failures.DeleteLabelValues(s.job, s.stage)
	}
}
