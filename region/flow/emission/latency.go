package emission

import (
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// LatencyBounds are the upper bounds of the latency histogram's buckets, in seconds. One more bucket has all that is slower.
var LatencyBounds = []float64{0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 15, 60}

// latencySpan is how long a batch counts as recent at least, and half of how long at most.
const latencySpan = 5 * time.Minute

// Latency counts a sink's recent batches, by the time from the arrival of their oldest record until the commit.
type Latency struct {
	Sink    string
	Batches []uint64 // by bucket
}

// recentLatencies is the part of the histogram that the console shows. It is safe for concurrent use.
type recentLatencies struct {
	mu            sync.Mutex
	since         time.Time
	present, past map[string]map[string][]uint64 // by job and sink
}

func (r *recentLatencies) add(job, sink string, seconds float64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.age(now)
	if r.present[job] == nil {
		r.present[job] = map[string][]uint64{}
	}
	if r.present[job][sink] == nil {
		r.present[job][sink] = make([]uint64, len(LatencyBounds)+1)
	}
	bucket, _ := slices.BinarySearch(LatencyBounds, seconds)
	r.present[job][sink][bucket]++
}

func (r *recentLatencies) age(now time.Time) {
	passed := now.Sub(r.since)
	if passed < latencySpan {
		return
	}
	r.past = r.present
	if passed >= 2*latencySpan {
		r.past = nil
	}
	r.present, r.since = map[string]map[string][]uint64{}, now
}

// Latencies returns the recent batches of a job's sinks on this node.
func (m *Metrics) Latencies(job string, now time.Time) []Latency {
	r := &m.recent
	r.mu.Lock()
	defer r.mu.Unlock()
	r.age(now)
	all := map[string][]uint64{}
	for _, span := range []map[string][]uint64{r.past[job], r.present[job]} {
		for sink, batches := range span {
			if all[sink] == nil {
				all[sink] = make([]uint64, len(batches))
			}
			for bucket, n := range batches {
				all[sink][bucket] += n
			}
		}
	}
	return lists.Map(lists.SortedKeys(all), func(sink string) Latency { return Latency{sink, all[sink]} })
}

// committed notes a batch with rows, whose oldest record has arrived at a time in Unix ms. That is 0 if no record has caused the batch.
func (m *Metrics) committed(job, sink string, arrived int64, now time.Time) {
	if arrived == 0 {
		return
	}
	seconds := max(now.Sub(time.UnixMilli(arrived)).Seconds(), 0) // the record may have come to a node with another clock
	m.bySink.latency.WithLabelValues(job, sink).Observe(seconds)
	m.recent.add(job, sink, seconds, now)
}

// isCalm reports whether the outlet has nothing to send, not even later.
func (s *situation) isCalm() bool {
	plan, begun := next(s.g)
	if s.g.Delivery.Ahead() && !begun && s.g.Fed() {
		plan = s.goAhead(plan)
	}
	return plan == nil && s.behind == 0
}

// measuredUpTo returns the index of the log up to which no record waits for the open batch.
func (r *runner) measuredUpTo() uint64 {
	if r.cursor.N == 0 { // the cursor only claims the sink
		return r.measured
	}
	return max(r.measured, r.cursor.Index)
}
