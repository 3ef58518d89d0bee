package sustain

import (
	"fmt"
	"slices"
	"time"
)

const (
	// bound is what the p99 of a sustained rate stays under.
	bound = time.Second
	// mostGrowth allows for the phases of an engine's batches. It is fixed, so a longer step detects a smaller overload.
	mostGrowth = 200 * time.Millisecond
)

// Step is the outcome of some seconds at one rate.
type Step struct {
	Rate       float64 // events a second that were offered
	Throughput float64 // events a second that got their rows meanwhile
	Cores      float64 // that the engine used meanwhile
	Idle       float64 // cores that no process used. They tell an engine that waits from one that other processes crowd out

	P99       time.Duration
	Growth    time.Duration // of the median latency, from the first third of the events to the last
	Abandoned bool          // the step ended early, since the engine was far behind
}

// summarize returns P99 and Growth of latencies, which are in the order of their events. There must be one at least.
func summarize(latencies []time.Duration) (p99, growth time.Duration) {
	percentile := func(some []time.Duration, p int) time.Duration {
		sorted := slices.Clone(some)
		slices.Sort(sorted)
		return sorted[(len(sorted)*p+99)/100-1]
	}
	third := max(1, len(latencies)/3)
	return percentile(latencies, 99), percentile(latencies[len(latencies)-third:], 50) - percentile(latencies[:third], 50)
}

// Sustained reports whether the engine kept up.
func (s Step) Sustained() bool {
	return !s.Abandoned && s.P99 < bound && s.Growth <= mostGrowth
}

// String implements fmt.Stringer.
func (s Step) String() string {
	verdict := "not sustained"
	if s.Sustained() {
		verdict = "sustained"
	}
	return fmt.Sprintf("%.0f events/s %s: %.0f answered, p99 %d ms, lag %+d ms, %.2f cores, %.2f idle",
		s.Rate, verdict, s.Throughput, s.P99.Milliseconds(), s.Growth.Milliseconds(), s.Cores, s.Idle)
}
