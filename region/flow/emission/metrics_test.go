package emission

import (
	"context"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region/shard"
)

// shown returns the series of a job by metric and reason, with the sum of each; of a histogram the number of observations.
func shown(t *testing.T, r *prometheus.Registry, job string) map[string]float64 {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if m.GetLabel()[0].GetValue() == job {
				out[f.GetName()] += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return out
}

// A job's series are there before the first row, since a rate needs a first value, and go when the job does.
func TestSeriesAreThereAsLongAsTheJob(t *testing.T) {
	m, s, registry := newMachine(t), &sink{}, prometheus.NewRegistry()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry)}).Run(ctx, nil) })
	defer running.Wait()
	defer cancel()
	await(t, "the series", func() bool { return len(shown(t, registry, "counts")) == 13 })
	for name, n := range shown(t, registry, "counts") {
		if n != 0 {
			t.Errorf("%s begins with %v", name, n)
		}
	}
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "the window is sent", func() bool { return m.settled(10) })
	got := shown(t, registry, "counts")
	if got["watershed_job_sent_rows_total"] != 2 || got["watershed_job_window_delay_seconds"] != 1 || got["watershed_job_kafka_transactions_total"] == 0 {
		t.Errorf("after two rows of one window: %v", got)
	}
	m.must(&shard.DropGeneration{ID: m.id})
	await(t, "the series to go", func() bool { return len(shown(t, registry, "counts")) == 0 })
}
