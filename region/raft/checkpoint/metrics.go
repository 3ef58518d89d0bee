package checkpoint

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics counts a node's work on checkpoints. It is a prometheus.Collector, and safe for concurrent use.
type Metrics struct {
	bytes    *prometheus.CounterVec
	failures *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	removed  *prometheus.CounterVec
	interval prometheus.Gauge

	mu   sync.Mutex
	last time.Time // of the newest cut that this node knows to be complete; zero for none
}

var madeDesc = prometheus.NewDesc("watershed_checkpoint_timestamp_seconds",
	"When the newest checkpoint that this node knows of was begun; 0 for none. The greatest over the region's nodes counts.", nil, nil)

// NewMetrics returns Metrics without any values.
func NewMetrics() *Metrics {
	m := &Metrics{
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_checkpoint_bytes_total", Help: "Bytes of files in shards' checkpoints, by whether they were uploaded or already stored.",
		}, []string{"shard", "how"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_checkpoint_failures_total", Help: "What failed: uploads of a shard, cuts of the region, removals.",
		}, []string{"what"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "watershed_checkpoint_seconds", Help: "Time that an upload of a shard and a cut of the region took.",
			Buckets: prometheus.ExponentialBuckets(0.01, 2, 16),
		}, []string{"what"}),
		removed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_checkpoint_removed_total", Help: "Objects that were removed because nothing needs them any more.",
		}, []string{"what"}),
		interval: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "watershed_checkpoint_interval_seconds", Help: "Configured interval between the region's checkpoints.",
		}),
	}
	for _, what := range []string{"upload", "cut", "sweep"} { // rate() needs a first value
		m.failures.WithLabelValues(what)
	}
	return m
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, c := range m.collectors() {
		c.Describe(out)
	}
	out <- madeDesc
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range m.collectors() {
		c.Collect(out)
	}
	last := m.newest()
	made := 0.0
	if !last.IsZero() {
		made = float64(last.UnixMilli()) / 1000
	}
	out <- prometheus.MustNewConstMetric(madeDesc, prometheus.GaugeValue, made)
}

func (m *Metrics) newest() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

func (m *Metrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.bytes, m.failures, m.seconds, m.removed, m.interval}
}

func (m *Metrics) sent(shard int, n int64) {
	m.bytes.WithLabelValues(strconv.Itoa(shard), "sent").Add(float64(n))
}

func (m *Metrics) reused(shard int, n int64) {
	m.bytes.WithLabelValues(strconv.Itoa(shard), "reused").Add(float64(n))
}

func (m *Metrics) done(what string, took time.Duration, err error) {
	if err != nil {
		m.failures.WithLabelValues(what).Inc()
		return
	}
	m.seconds.WithLabelValues(what).Observe(took.Seconds())
}

// setNewest records when the newest cut in the store was begun.
func (m *Metrics) setNewest(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = at
}
