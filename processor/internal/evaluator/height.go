package evaluator

import (
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Height returns a number that grows as the filter's field comes closer to its aggregate, or 0 if the field is no number. Close values
// may have the same height, and then both are kept.
func Height(f *plan.PeakFilter, fields []crdt.Value) uint64 {
	v := fields[f.Field]
	if k := v.Kind(); k != crdt.KindInt && k != crdt.KindFloat && k != crdt.KindDecimal {
		return 0
	}
	x := v.NearestFloat()
	if f.Op == crdt.OpMin {
		x = -x
	}
	if x < 0 {
		return ^math.Float64bits(x)
	}
	return math.Float64bits(x) | 1<<63 // both zeros give the same
}

// Climb raises a peak to a height, and reports whether it was higher already.
func Climb(peak *uint64, height uint64) (surpassed bool) {
	*peak = max(*peak, height)
	return height != 0 && height < *peak
}
