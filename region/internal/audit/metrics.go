package audit

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are those of Sample.
type metrics struct {
	cells, differences prometheus.Counter
	differing          *prometheus.GaugeVec
	shown              [][2]string // its labels
}

func newMetrics(r prometheus.Registerer) *metrics {
	m := &metrics{
		cells: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_audit_cells_total", Help: "Cells that this node has compared with another region's by itself, and found equal.",
		}),
		differences: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_audit_differences_total", Help: "Times that this node has found a cell that differs from another region's.",
		}),
		differing: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "watershed_audit_differing", Help: "1 while this node's cells of a job in a shard differ from another region's; absent otherwise.",
		}, []string{"job_name", "shard"}),
	}
	r.MustRegister(m.cells, m.differences, m.differing)
	return m
}

// show exports the parts that differ. A series that stays is never absent in between.
func (m *metrics) show(passes map[passKey]*pass) {
	var now [][2]string
	for _, p := range passes {
		if p.differs {
			labels := [2]string{p.name, strconv.Itoa(int(p.shard))}
			m.differing.WithLabelValues(labels[:]...).Set(1)
			now = append(now, labels)
		}
	}
	for _, labels := range m.shown {
		if !slices.Contains(now, labels) {
			m.differing.DeleteLabelValues(labels[:]...)
		}
	}
	m.shown = now
}
