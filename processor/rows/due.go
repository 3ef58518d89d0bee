package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Never is the Due of a row that waits for a record which has not come.
const Never = crdt.MaxTime

// timing says which times the rows of a stage have besides those of their windows.
type timing struct {
	tellsDue, tellsTime bool  // as in plan.Stage
	freezes             bool  // rows have the times of their events; see plan.Plan.Freeze
	margin              int64 // from a row's time to its Due
}

func timingOf(s *plan.Stage) timing {
	t := timing{tellsDue: s.TellsDue, tellsTime: s.TellsTime, freezes: s.Plan != nil && s.Plan.Freezes() && s.IsLast()}
	if s.TellsDue {
		t.margin = s.Plan.DueAfter(0)
	}
	return t
}

// timePicked gives the row of a stage that keeps the first record of each key the times of that record.
func (k *walk) timePicked(cell *crdt.Cell) {
	k.picked = cell.AppendPicked(k.picked[:0], 0)
	if len(k.picked) == 0 {
		k.row.Due = Never
		return
	}
	if k.timing.tellsTime {
		k.row.Time = k.picked[0].Time
	}
	k.row.Due = k.picked[0].Time + k.timing.margin
}
