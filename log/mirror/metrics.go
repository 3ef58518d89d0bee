package mirror

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Mirrors are the mirrors of one process. They export its metrics and serve its health page.
type Mirrors []*Mirror

// metrics describes a mirror's metrics under one set of names.
type metrics struct{ copied, lag, behind, stopped, waiting *prometheus.Desc }

var (
	// currentMetrics has no label that scrapers set themselves.
	currentMetrics = describe("origin", "watershed_mirror_copied_records_total", "watershed_mirror_behind_records", "watershed_mirror_behind_seconds",
		"watershed_mirror_halted", "watershed_mirror_unanswered")
	// legacyMetrics are the names and the label of the first release.
	legacyMetrics = describe("region", "watershed_mirror_records_total", "watershed_mirror_lag_records", "watershed_mirror_lag_seconds",
		"watershed_mirror_stopped", "watershed_mirror_waiting")
)

func describe(of, copied, lag, behind, stopped, waiting string) metrics {
	labels := []string{of, "topic", "partition"}
	return metrics{
		copied: prometheus.NewDesc(copied, "Records copied since the start.", labels, nil),
		lag:    prometheus.NewDesc(lag, "Offsets of the origin's log, as last heard of, that the copy does not reach yet.", labels, nil),
		behind: prometheus.NewDesc(behind, "How long ago the copy last held all that its origin did; 0 while it does.", labels, nil),
		stopped: prometheus.NewDesc(stopped, "1 where the copy has stopped for good: its origin is not the log that was copied.",
			labels, nil),
		waiting: prometheus.NewDesc(waiting, "1 while the Kafka of a region, or the mirror's own, has not answered since the mirror was started.",
			[]string{of}, nil),
	}
}

// Describe implements prometheus.Collector.
func (m Mirrors) Describe(out chan<- *prometheus.Desc) {
	for _, x := range []metrics{currentMetrics, legacyMetrics} {
		for _, d := range []*prometheus.Desc{x.copied, x.lag, x.behind, x.stopped, x.waiting} {
			out <- d
		}
	}
}

// Collect implements prometheus.Collector.
func (m Mirrors) Collect(out chan<- prometheus.Metric) {
	now, status := time.Now(), m.status()
	for _, as := range []metrics{currentMetrics, legacyMetrics} {
		for _, x := range m {
			out <- prometheus.MustNewConstMetric(as.waiting, prometheus.GaugeValue, boolValue(x.waits() != nil), string(x.config.From.Region))
		}
		for _, s := range status {
			names := []string{string(s.Region), s.Partition.Topic, strconv.Itoa(int(s.Partition.Index))}
			lag, behind := s.Lag(now)
			out <- prometheus.MustNewConstMetric(as.copied, prometheus.CounterValue, float64(s.Copied), names...)
			out <- prometheus.MustNewConstMetric(as.lag, prometheus.GaugeValue, float64(lag), names...)
			out <- prometheus.MustNewConstMetric(as.behind, prometheus.GaugeValue, behind.Seconds(), names...)
			out <- prometheus.MustNewConstMetric(as.stopped, prometheus.GaugeValue, boolValue(s.State == Stopped), names...)
		}
	}
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (m Mirrors) status() []Status {
	return slices.Concat(lists.Map(m, (*Mirror).Status)...)
}

// ServeHTTP writes the state of every partition, one JSON object per line, and the regions that could not be reached yet. The
// status is 200 as long as the process works, since a restart of the mirror does not help when a cluster is in trouble.
func (m Mirrors) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/jsonl")
	enc := json.NewEncoder(w)
	for _, x := range m {
		if why := x.waits(); why != nil && enc.Encode(struct {
			Origin crdt.RegionID `json:"origin"`
			State  State         `json:"state"`
			Error  string        `json:"error"`
		}{x.config.From.Region, Retrying, why.Error()}) != nil {
			return
		}
	}
	now := time.Now()
	for _, s := range m.status() {
		lag, behind := s.Lag(now)
		line := struct {
			Origin  string  `json:"origin"`
			State   State   `json:"state"`
			Via     string  `json:"via,omitempty"`
			Copied  int64   `json:"copied"`
			Lag     int64   `json:"lag_records"`
			Seconds float64 `json:"lag_seconds"`
			Error   string  `json:"error,omitempty"`
		}{fmt.Sprintf("%s/%s", s.Region, s.Partition), s.State, string(s.Via), s.Copied, lag, behind.Seconds(), ""}
		if s.Err != nil {
			line.Error = s.Err.Error()
		}
		if enc.Encode(line) != nil {
			return // the client is gone
		}
	}
}
