package console

import (
	"fmt"
	"slices"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// sinkLatency is the histogram of one sink, from its first bucket with a batch to its last.
type sinkLatency struct {
	Sink, Summary string
	Buckets       []latencyBucket
}

type latencyBucket struct {
	Label, Width string
	Batches      uint64
}

// Latencies returns the histograms of the sinks that have got rows lately.
func (p *jobPage) Latencies() (list []sinkLatency) {
	for _, l := range p.Summary.GetLatencies() {
		if len(l.GetUpToSeconds()) > 0 && slices.ContainsFunc(l.GetBatches(), func(n uint64) bool { return n > 0 }) {
			list = append(list, newSinkLatency(l))
		}
	}
	return list
}

func newSinkLatency(l *watershedv1.SinkLatency) sinkLatency {
	batches := l.GetBatches()
	var all, seen uint64
	for _, n := range batches {
		all += n
	}
	out := sinkLatency{Sink: l.GetSink()}
	var median, slow string
	for bucket, n := range batches {
		if seen == all || seen+n == 0 {
			continue
		}
		seen += n
		label := bucketLabel(l.GetUpToSeconds(), bucket)
		out.Buckets = append(out.Buckets, latencyBucket{label, percent(float64(n) / float64(slices.Max(batches))), n})
		if median == "" && 2*seen >= all {
			median = label
		}
		if slow == "" && 100*seen >= 99*all {
			slow = label
		}
	}
	out.Summary = fmt.Sprintf("median %s, 99th percentile %s", median, slow)
	return out
}

func bucketLabel(bounds []float64, bucket int) string {
	text := func(seconds float64) string {
		if seconds < 1 {
			return fmt.Sprintf("%d ms", time.Duration(seconds*float64(time.Second)).Milliseconds())
		}
		return fmt.Sprintf("%g s", seconds)
	}
	if bucket >= len(bounds) {
		return "over " + text(bounds[len(bounds)-1])
	}
	return "up to " + text(bounds[bucket])
}
