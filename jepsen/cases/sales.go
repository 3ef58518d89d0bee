package cases

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// sales lists the cases over sales around clock changes.
func sales() []Case {
	inputs := generated(salesAroundClockChanges(12, 2, 3000))
	return []Case{
		{Name: "sales-days", Shows: "local days, one of 23 hours and one of 25", inputs: inputs},
		{Name: "sales-so-far", Shows: "cumulative windows of local days; one of their ends is skipped, one comes twice", inputs: inputs},
		{Name: "sales-totals", Shows: "a global window whose trigger changes no result", inputs: inputs},
		{Name: "sales-three-days", Shows: "local days that hop unevenly, and begin in the hour that clocks skip or repeat", inputs: inputs},
	}
}

// salesAroundClockChanges has five days around each of the two clock changes of Zurich in 2025. Some records fall right
// next to a full or half hour, and some come much later than they happened.
func salesAroundClockChanges(seed uint64, partitions, n int) generator {
	const hour = 3_600_000
	spring, autumn := time.Date(2025, 3, 28, 0, 0, 0, 0, time.UTC), time.Date(2025, 10, 24, 0, 0, 0, 0, time.UTC)
	half := n / partitions / 2
	return lines("sales", "json", "", seed, partitions, n, func(r *rand.Rand, i int) string {
		begin := spring
		if i >= half {
			begin = autumn
		}
		t := begin.UnixMilli() + int64(i%half)*5*24*hour/int64(half) - r.Int64N(2*hour)
		switch r.IntN(10) {
		case 0:
			t -= r.Int64N(100 * hour)
		case 1, 2, 3:
			t -= t%(hour/2) + r.Int64N(2)
		}
		return fmt.Sprintf(`{"ts":%d,"shop":"s%d","buyer":%d,"cents":%d}`, t, r.IntN(6), r.IntN(50), r.IntN(9000))
	})
}
