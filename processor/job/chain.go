package job

import (
	"github.com/watershed-db/watershed/processor/plan"
)

// Stages returns the job's stages in order, each as a draft. Each reads topics or earlier stages.
// After parser.share, all have the name, file and outputs of the whole job.
func (j *draft) Stages() []*draft {
	if j.chain == nil {
		return []*draft{j}
	}
	stages := append([]*draft(nil), j.chain...)
	stages[j.number] = j // it may be a changed copy
	return stages
}

// First returns the first stage. In a chain it is the only one that reads topics.
func (j *draft) First() *draft {
	if j.number == 0 {
		return j
	}
	return j.chain[0]
}

// Last returns the stage whose rows are the job's.
func (j *draft) Last() *draft {
	if j.number >= len(j.chain)-1 {
		return j
	}
	return j.chain[len(j.chain)-1]
}

// stage returns what the file says of this stage, which is in no plan yet.
func (j *draft) stage() *plan.Stage {
	body := j.otherBody()
	if body == nil {
		body = j.windows()
	}
	return &plan.Stage{Name: j.stageName, Number: j.number, Inputs: j.Inputs, Key: j.KeyNames, Body: body, Wiring: j.wiring, Inherits: j.inherits,
		Window: j.Window, Trigger: j.Trigger, Lateness: j.Lateness, Total: j.total, TTL: j.stageTTL(), TellsEvents: j.tellsEvents, ClosedBy: j.closedBy,
		ClosesItself: j.closesItself,
		EachChange:   j.eachChange || j.prompted, BySource: j.bySource, Order: j.order,
		Computed: j.computed, Sorts: j.needsSorting(), Frequencies: j.sortsTopK()}
}
