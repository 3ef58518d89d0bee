// Package seeds reads the flag that selects the cases of a randomized test.
package seeds

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Parse returns the seeds of a list such as "1-100" or "7,35", in order and once each.
func Parse(list string) ([]int, error) {
	var selected []int
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.Atoi(from)
		last, lastErr := strconv.Atoi(to)
		if firstErr != nil || lastErr != nil || first < 1 || last < first {
			return nil, fmt.Errorf("-seeds: %q is neither a positive number nor a range", part)
		}
		for seed := first; seed <= last; seed++ {
			selected = append(selected, seed)
		}
	}
	slices.Sort(selected)
	return slices.Compact(selected), nil
}
