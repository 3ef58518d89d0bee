package console

import (
	"reflect"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTheHistogramOfASinkSpansItsBucketsWithBatches(t *testing.T) {
	bounds := []float64{0.01, 0.025, 0.05, 2.5, 60}
	p := jobPage{Summary: &watershedv1.JobOverview{Latencies: []*watershedv1.SinkLatency{
		{Sink: "kafka", UpToSeconds: bounds, Batches: []uint64{0, 80, 0, 20, 0, 0}},
		{Sink: "idle", UpToSeconds: bounds, Batches: make([]uint64, 6)},
		{Sink: "lake", UpToSeconds: bounds, Batches: []uint64{0, 0, 0, 0, 0, 1}},
	}}}
	want := []sinkLatency{
		{"kafka", "median up to 25 ms, 99th percentile up to 2.5 s",
			[]latencyBucket{{"up to 25 ms", "100.0", 80}, {"up to 50 ms", "0.0", 0}, {"up to 2.5 s", "25.0", 20}}},
		{"lake", "median over 60 s, 99th percentile over 60 s", []latencyBucket{{"over 60 s", "100.0", 1}}},
	}
	if got := p.Latencies(); !reflect.DeepEqual(got, want) {
		t.Errorf("the page shows\n%v, want\n%v", got, want)
	}
}
