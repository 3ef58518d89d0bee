package job

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// Stages returns the job's stages in order, each as a Job. Each reads topics or earlier stages,
// and the last is the one that Parse returns. All have the name, file, outputs, meaning and pins of the whole job.
func (j *Job) Stages() []*Job {
	if j.chain == nil {
		return []*Job{j}
	}
	stages := append([]*Job(nil), j.chain...)
	stages[j.number] = j // it may be a changed copy
	return stages
}

// First returns the first stage. In a chain it is the only one that reads topics.
func (j *Job) First() *Job {
	if j.number == 0 {
		return j
	}
	return j.chain[0]
}

// Last returns the stage whose rows are the job's.
func (j *Job) Last() *Job {
	if j.number >= len(j.chain)-1 {
		return j
	}
	return j.chain[len(j.chain)-1]
}

// clone returns a shallow copy of the stage, in a chain of such copies.
func (j *Job) clone() *Job {
	stages := lists.Map(j.Stages(), func(s *Job) *Job { c := *s; return &c })
	for _, s := range stages {
		if s.chain != nil {
			s.chain = stages
		}
	}
	return stages[j.number]
}

// Stage returns this stage's part of the Plan, for Watershed's own packages.
func (j *Job) Stage() *plan.Stage { return j.bare().Stages[j.number] }

// stage returns what the file says of this stage, which is in no plan yet.
func (j *Job) stage() *plan.Stage {
	body := j.otherBody()
	if body == nil {
		body = j.windows()
	}
	return &plan.Stage{Name: j.stageName, Number: j.number, Inputs: j.Inputs, Key: j.KeyNames, Body: body, Wiring: j.wiring, Inherits: j.inherits,
		Window: j.Window, Trigger: j.Trigger, Lateness: j.Lateness, Total: j.total, TTL: j.ttl, TellsEvents: j.tellsEvents, ClosedBy: j.closedBy,
		EachChange: j.eachChange || j.prompted, BySource: j.bySource, Order: j.order,
		Computed: j.computed, Sorts: j.needsSorting(), Frequencies: j.sortsTopK()}
}
