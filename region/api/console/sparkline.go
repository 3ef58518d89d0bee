package console

import (
	"fmt"
	"math"
	"strings"
)

// The size of a sparkline's picture, as in the template "sparkline".
const sparkWidth, sparkHeight = 120, 28

// sparkline is a series as two paths of SVG, for the template of that name.
type sparkline struct{ Label, Line, Area string }

// newSparkline draws values from 0 to their maximum, or to least if that is higher, so that noise stays flat. Negative values are not
// known, and leave a gap. The label says in words what the line shows.
func newSparkline(label string, values []float32, least float32) sparkline {
	known := func(i int) bool {
		return 0 <= i && i < len(values) && values[i] >= 0 && !math.IsInf(float64(values[i]), 0)
	}
	top := max(least, math.SmallestNonzeroFloat32)
	for i, v := range values {
		if known(i) {
			top = max(top, v)
		}
	}
	var line, area, run strings.Builder
	var from float32
	for i, v := range values {
		if !known(i) {
			continue
		}
		x := sparkWidth * float32(i) / float32(max(len(values)-1, 1))
		if !known(i - 1) {
			from = x
			run.Reset()
		}
		fmt.Fprintf(&run, "%.1f %.1f ", x, sparkHeight-2-(sparkHeight-4)*(v/top))
		if !known(i + 1) {
			fmt.Fprintf(&line, "M%sh0", run.String())
			fmt.Fprintf(&area, "M%sV%dH%.1fz", run.String(), sparkHeight, from)
		}
	}
	return sparkline{label, line.String(), area.String()}
}
