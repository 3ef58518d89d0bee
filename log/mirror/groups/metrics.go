package groups

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Translators are those of one process. They export its metrics.
type Translators []*Translator

var (
	groupLabels = []string{"origin", "group", "topic"}
	ageDesc     = prometheus.NewDesc("watershed_mirror_group_age_seconds",
		"How long ago a consumer group's translated offsets were last up to date; 0 if it reads in this region.", groupLabels, nil)
	lagDesc = prometheus.NewDesc("watershed_mirror_group_lag_records",
		"Offsets between a consumer group's position in this region and the end of the topic.", groupLabels, nil)
	failingDesc = prometheus.NewDesc("watershed_mirror_offsets_failing",
		"1 while the mirror can't find an origin's consumer groups, or can't store the state of their translation.", []string{"origin"}, nil)
)

// Describe implements prometheus.Collector.
func (Translators) Describe(out chan<- *prometheus.Desc) {
	out <- ageDesc
	out <- lagDesc
	out <- failingDesc
}

// Collect implements prometheus.Collector.
func (all Translators) Collect(out chan<- prometheus.Metric) {
	now := time.Now()
	for _, t := range all {
		origin, failing := string(t.c.Origin), 0.0
		if t.failing.Load() {
			failing = 1
		}
		out <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing, origin)
		r := t.latest.Load()
		if r == nil {
			continue
		}
		for _, s := range r.statuses(now) {
			out <- prometheus.MustNewConstMetric(ageDesc, prometheus.GaugeValue, s.Age(now).Seconds(), origin, s.Group, s.Topic)
			out <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(s.Lag), origin, s.Group, s.Topic)
		}
	}
}
