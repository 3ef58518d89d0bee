package latency

import (
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// Missing is the latency of a row that has not arrived within the bound. It is greater than any other, so it counts in percentiles.
const Missing = time.Duration(math.MaxInt64)

// Sample holds the latency of each timed event.
type Sample []time.Duration

// percentile returns the least latency that p percent of a sample do not exceed. The sample must not be empty.
func (s Sample) percentile(p int) time.Duration {
	rank := (len(s)*p + 99) / 100
	return slices.Sorted(slices.Values(s))[rank-1]
}

func (s Sample) missing() int {
	return lists.Count(s, func(d time.Duration) bool { return d == Missing })
}
