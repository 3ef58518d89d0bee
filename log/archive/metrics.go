package archive

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// Status is the state of one partition's archive.
type Status struct {
	Partition log.Partition
	// Archived counts the records that this writer has archived, and Lost the offsets that it found deleted.
	Archived, Lost int64
	// Next is the offset at which the archive ends, and End the cluster's end at the last turn.
	Next, End int64
	// Behind is for how long records have been overdue.
	Behind time.Duration
	// Err says why the last turn failed.
	Err error
}

// Status returns the state of every partition, ordered by name.
func (w *Writer) Status() []Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]Status, 0, len(w.partitions))
	for _, p := range w.partitions {
		out = append(out, Status{p.Partition, p.archived, p.lost, p.next, p.end, max(time.Since(p.caughtUp)-w.config.Interval, 0), p.err})
	}
	slices.SortFunc(out, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Index, b.Partition.Index))
	})
	return out
}

// waits says why the writer may not know all its topics, or returns nil.
func (w *Writer) waits() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unanswered
}

// Writers are the writers of one process. They export its metrics and serve their part of its health page.
type Writers []*Writer

var (
	labels       = []string{"archive", "topic", "partition"}
	archivedDesc = prometheus.NewDesc("watershed_archive_records_total", "Records archived since the start.", labels, nil)
	lostDesc     = prometheus.NewDesc("watershed_archive_lost_offsets_total",
		"Offsets that Kafka deleted before they were archived, found since the start.", labels, nil)
	behindDesc = prometheus.NewDesc("watershed_archive_behind_seconds",
		"How long ago the archive last held all that Kafka did, less the interval.", labels, nil)
	unansweredDesc = prometheus.NewDesc("watershed_archive_unanswered",
		"1 while Kafka or the nodes don't say which topics there are to archive.", labels[:1], nil)
)

// Describe implements prometheus.Collector.
func (Writers) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{archivedDesc, lostDesc, behindDesc, unansweredDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (all Writers) Collect(out chan<- prometheus.Metric) {
	for _, w := range all {
		unanswered := 0.0
		if w.waits() != nil {
			unanswered = 1
		}
		out <- prometheus.MustNewConstMetric(unansweredDesc, prometheus.GaugeValue, unanswered, w.archive.place)
		for _, s := range w.Status() {
			names := []string{w.archive.place, s.Partition.Topic, strconv.Itoa(int(s.Partition.Index))}
			out <- prometheus.MustNewConstMetric(archivedDesc, prometheus.CounterValue, float64(s.Archived), names...)
			out <- prometheus.MustNewConstMetric(lostDesc, prometheus.CounterValue, float64(s.Lost), names...)
			out <- prometheus.MustNewConstMetric(behindDesc, prometheus.GaugeValue, s.Behind.Seconds(), names...)
		}
	}
}

// healthLine is a line of the health page.
type healthLine struct {
	Archive   string  `json:"archive"`
	Partition string  `json:"partition,omitempty"`
	State     string  `json:"state"`
	Archived  int64   `json:"archived"`
	Next      int64   `json:"next_offset"`
	Lag       int64   `json:"lag_records"`
	Seconds   float64 `json:"lag_seconds"`
	Lost      int64   `json:"lost_offsets,omitempty"`
	Error     string  `json:"error,omitempty"`
}

// ServeHTTP writes the state of every partition, one JSON object per line.
func (all Writers) ServeHTTP(rw http.ResponseWriter, _ *http.Request) {
	enc := json.NewEncoder(rw)
	write := func(line healthLine, err error) {
		line.State = "archiving"
		if err != nil {
			line.State, line.Error = "retrying", err.Error()
		}
		_ = enc.Encode(line) // it fails if the client is gone
	}
	for _, w := range all {
		if err := w.waits(); err != nil {
			write(healthLine{Archive: w.archive.place}, err)
		}
		for _, s := range w.Status() {
			write(healthLine{Archive: w.archive.place, Partition: s.Partition.String(), Archived: s.Archived, Next: s.Next,
				Lag: offsets.Between(s.Next, s.End), Seconds: s.Behind.Seconds(), Lost: s.Lost}, s.Err)
		}
	}
}
