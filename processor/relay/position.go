package relay

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// positioner is what a Relay needs for an input with a plan.Sort.
type positioner struct {
	pair     []crdt.Value // it ends with what is kept of the input
	position int64        // of the present row
}

func newPositioner(to *plan.Stage, input int) positioner {
	if to.Inputs[input].Sort == nil {
		return positioner{}
	}
	body := to.Selection()
	return positioner{pair: make([]crdt.Value, body.FirstKept(input)+len(body.Kept[input]))}
}

// findPosition sets the position of the row that has been evaluated. If that fails the row is still stored, since an outer join keeps it.
func (r *Relay) findPosition(row *rows.Row, withdraw bool) {
	kept := r.evaluation.Args
	copy(r.pair[len(r.pair)-len(kept):], kept)
	var err error
	r.position, err = r.input.Sort(r.pair)
	if err != nil {
		r.leaveOut(row, withdraw, r.input.SourceMap.Explain(err))
	}
}
