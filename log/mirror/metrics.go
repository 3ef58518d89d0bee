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

// The label is origin, because scrapers set region themselves.
var (
	partitionLabels = []string{"origin", "topic", "partition"}

	copiedDesc = prometheus.NewDesc("watershed_mirror_copied_records_total", "Records copied since the start.", partitionLabels, nil)
	lagDesc    = prometheus.NewDesc("watershed_mirror_behind_records",
		"Offsets of the origin's log, as last heard of, that the copy does not reach yet.", partitionLabels, nil)
	behindDesc = prometheus.NewDesc("watershed_mirror_behind_seconds",
		"How long ago the copy last held all that its origin did; 0 while it does.", partitionLabels, nil)
	haltedDesc = prometheus.NewDesc("watershed_mirror_halted",
		"1 where the copy has stopped for good: its origin is not the log that was copied.", partitionLabels, nil)
	unansweredDesc = prometheus.NewDesc("watershed_mirror_unanswered",
		"1 while the Kafka of a region, or the mirror's own, has not answered since the mirror was started.", []string{"origin"}, nil)
)

// Describe implements prometheus.Collector.
func (m Mirrors) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{copiedDesc, lagDesc, behindDesc, haltedDesc, unansweredDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m Mirrors) Collect(out chan<- prometheus.Metric) {
	for _, x := range m {
		out <- prometheus.MustNewConstMetric(unansweredDesc, prometheus.GaugeValue, boolValue(x.waits() != nil), string(x.config.From.Region))
	}
	now := time.Now()
	for _, s := range m.status() {
		names := []string{string(s.Region), s.Partition.Topic, strconv.Itoa(int(s.Partition.Index))}
		lag, behind := s.Lag(now)
		out <- prometheus.MustNewConstMetric(copiedDesc, prometheus.CounterValue, float64(s.Copied), names...)
		out <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(lag), names...)
		out <- prometheus.MustNewConstMetric(behindDesc, prometheus.GaugeValue, behind.Seconds(), names...)
		out <- prometheus.MustNewConstMetric(haltedDesc, prometheus.GaugeValue, boolValue(s.State == Stopped), names...)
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
