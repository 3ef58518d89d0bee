package cost

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The figures in a job's history.
const (
	Records      = "records_per_second"
	Rows         = "rows_per_second"
	Busy         = "busy_cores"
	Backpressure = "backpressure"
)

// Figures lists them.
var Figures = []string{Records, Rows, Busy, Backpressure}

// joinHistory adds a node's series to a region's. A value below 0 is not known.
func joinHistory(j, part *watershedv1.JobCost) {
	for _, told := range part.GetHistory() {
		sum, found := lists.Find(j.History, func(f *watershedv1.Figure) bool { return f.GetName() == told.GetName() })
		if !found {
			j.History = append(j.History, &watershedv1.Figure{Name: told.GetName(), Values: slices.Clone(told.GetValues())})
			continue
		}
		for i, v := range told.GetValues()[:min(len(told.GetValues()), len(sum.Values))] {
			if v < 0 || sum.Values[i] < 0 || told.GetName() == Backpressure {
				sum.Values[i] = max(sum.Values[i], v)
			} else {
				sum.Values[i] += v
			}
		}
	}
}
