package metrics

import "github.com/prometheus/client_golang/prometheus"

// family is a metric whose series are built at each scrape.
type family struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

func gauge(name, help string, labels ...string) family {
	return family{prometheus.NewDesc(name, help, labels, nil), prometheus.GaugeValue}
}

func counter(name, help string, labels ...string) family {
	return family{prometheus.NewDesc(name, help, labels, nil), prometheus.CounterValue}
}

func (f family) tell(out chan<- prometheus.Metric, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(f.desc, f.kind, v, labels...)
}

// collector collects the series that exist at each scrape. It describes nothing, as its series come and go.
type collector func(out chan<- prometheus.Metric)

func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) { c(out) }

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// seconds converts milliseconds to seconds, Prometheus's unit.
func seconds(ms int64) float64 { return float64(ms) / 1000 }
