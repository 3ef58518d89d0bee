package sustain

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

const (
	// bound is what the p99 of a sustained rate stays under.
	bound = time.Second
	// mostGrowth allows for the phases of an engine's batches. It is fixed, so a longer step detects a smaller overload.
	mostGrowth = 200 * time.Millisecond
	// precision is the ratio between a failed and a sustained rate at which a search ends.
	precision = 1.12
	// stride is the least ratio between a rate that is guessed and those that bracket it.
	stride = 1.1
	// A bracket whose ratio is above wide gets narrowingSteps, even if the budget is spent.
	wide, narrowingSteps = 1.2, 2
	// leastRate is the lowest that is tried, in events a second.
	leastRate = 250
)

// Step is the outcome of some seconds at one rate.
type Step struct {
	Rate       float64 // events a second that were offered
	Throughput float64 // events a second that got their rows meanwhile
	Cores      float64 // that the engine used meanwhile

	P99       time.Duration
	Growth    time.Duration // of the median latency, from the first third of the events to the last
	Abandoned bool          // the step ended early, since the engine was far behind
	Took      time.Duration // until its last row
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
func (s Step) Sustained() bool { return !s.Abandoned && s.P99 < bound && s.Growth <= mostGrowth }

// micros returns the CPU time for an event of a sustained step, in µs.
func (s Step) micros() float64 { return s.Cores / s.Rate * 1e6 }

// String implements fmt.Stringer.
func (s Step) String() string {
	verdict := "not sustained"
	if s.Sustained() {
		verdict = "sustained"
	}
	return fmt.Sprintf("%.0f events/s %s: %.0f answered, p99 %d ms, lag %+d ms, %.2f cores",
		s.Rate, verdict, s.Throughput, s.P99.Milliseconds(), s.Growth.Milliseconds(), s.Cores)
}

// guess returns the rate to try after a step, if no other step says more. It rises with the room that the latency has left, and
// falls below what an overloaded engine has achieved.
func (s Step) guess() float64 {
	if s.Sustained() {
		return s.Rate * clamp(math.Sqrt(bound.Seconds()/s.P99.Seconds()), 1.25, 2)
	}
	return max(leastRate, clamp(0.85*s.Throughput, 0.2*s.Rate, 0.75*s.Rate))
}

// within returns the rate to try between a sustained and a failed step. What an overloaded engine has answered is near its capacity,
// unless it has sustained clearly more.
func within(best, failed Step) float64 {
	least, most := best.Rate*stride, failed.Rate/stride
	if least < most && failed.Throughput < most && failed.Throughput > best.Rate/stride {
		return max(least, failed.Throughput)
	}
	return math.Sqrt(best.Rate * failed.Rate)
}

func clamp(x, least, most float64) float64 { return min(max(x, least), most) }

// Search is the steps so far, in their order.
type Search []Step

// Bracket returns the sustained step with the highest rate, and the failed one with the lowest rate above that.
// The Rate of either is 0 if there is none.
func (s Search) Bracket() (best, failed Step) {
	for _, step := range s {
		if step.Sustained() && step.Rate > best.Rate {
			best = step
		}
	}
	for _, step := range s {
		if step.Rate > best.Rate && (failed.Rate == 0 || step.Rate < failed.Rate) {
			failed = step
		}
	}
	return best, failed
}

// Next returns the rate of the next step, or false if the search is over. It needs one step at least.
// A search descends until a rate is sustained, whatever its budget. It may take twice the budget to find one that fails.
func (s Search) Next(budget time.Duration) (rate float64, more bool) {
	var spent time.Duration
	for _, step := range s {
		spent += step.Took
	}
	best, failed := s.Bracket()
	switch {
	case failed.Rate == 0:
		return best.guess(), spent < 2*budget
	case best.Rate == 0 && len(s) > 2:
		// The latency is the limit, so the throughput says little.
		return clamp(failed.Rate/2, leastRate, failed.guess()), failed.Rate > leastRate
	case best.Rate == 0:
		return failed.guess(), failed.Rate > leastRate
	case failed.Rate > precision*best.Rate:
		return within(best, failed), spent < budget || (failed.Rate > wide*best.Rate && s.narrowed() < narrowingSteps)
	default:
		// A single stall can fail a step, so the time that is left goes to a second attempt.
		return failed.Rate, spent < budget && s.attempts(failed.Rate) == 1
	}
}

// narrowed returns how many steps have followed the first bracket. There must be one.
func (s Search) narrowed() int {
	return len(s) - 1 - slices.IndexFunc(s, func(step Step) bool { return step.Sustained() != s[0].Sustained() })
}

func (s Search) attempts(rate float64) int {
	return lists.Count(s, func(step Step) bool { return step.Rate == rate })
}
