package audit

import (
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are those of Sample.
type metrics struct {
	cells, differences prometheus.Counter
	differing          *prometheus.GaugeVec

	mu    sync.Mutex
	shown map[labels]bool // by differing
}

// labels are a job's name and a shard.
type labels [2]string

func newMetrics(r prometheus.Registerer) *metrics {
	m := &metrics{
		shown: map[labels]bool{},
		cells: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_audit_cells_total", Help: "Cells that this node has compared with another region's by itself, and found equal.",
		}),
		differences: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_audit_differences_total", Help: "Times that this node has found a partial aggregate that differs from another region's.",
		}),
		differing: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "watershed_audit_differing", Help: "1 while this node's state of a job in a shard differs from another region's; absent otherwise.",
		}, []string{"job_name", "shard"}),
	}
	r.MustRegister(m.cells, m.differences, m.differing)
	return m
}

func labelsOf(p part) labels { return labels{p.name, strconv.Itoa(int(p.shard))} }

// found counts a difference, and shows its part as differing.
func (m *metrics) found(p part) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := labelsOf(p)
	m.shown[l] = true
	m.differing.WithLabelValues(l[:]...).Set(1)
	m.differences.Inc()
}

// keep stops showing all but those passes that differ.
func (m *metrics) keep(passes map[passKey]*pass) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := map[labels]bool{}
	for _, p := range passes {
		if p.differs {
			now[labelsOf(p.part)] = true
		}
	}
	for l := range m.shown {
		if !now[l] {
			delete(m.shown, l)
			m.differing.DeleteLabelValues(l[:]...)
		}
	}
}
