package job

import (
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// draft is a stage while the parser reads it. What the file says goes straight into the stage and its Plan. The other fields are for
// defaults and messages.
type draft struct {
	plan.Stage
	*document

	windows *plan.Windows // the Body, unless the stage selects, or is a fold or a pipe; it then stays empty
	selects *plan.Select  // the Body, or nil

	prompted      bool  // Trigger is a default
	saysIdleAfter []int // the inputs for which the file does
	saysDelay     []int // the same, for out_of_orderness
	sourcesAt     map[int]position
	windowAt      position
}

// document is what the drafts of one file share, besides their Plan.
type document struct {
	chain []*draft // as in Plan.Stages
	terms terms
	consistency

	keepsShards   bool // the stored file has no parallelism, and its release no default auto
	saysLateness  bool
	saysDelivery  bool // the file has that retention
	foldAt        position
	unfit         strict.ErrorList // for requireFit
	idleRetention []string         // the warning, if the file's retention frees nothing
}

type position struct{ line, column int }

// addStage begins the next stage of a job.
func (d *document) addStage(job *plan.Plan) *draft {
	j := &draft{document: d, windows: new(plan.Windows), sourcesAt: make(map[int]position)}
	j.Plan, j.Number, j.Body = job, len(d.chain), j.windows
	d.chain, job.Stages = append(d.chain, j), append(job.Stages, &j.Stage)
	return j
}

// Stages returns the stages that have been begun, in order.
func (d *document) Stages() []*draft { return d.chain }

// First returns the first stage. In a chain it is the only one that reads topics.
func (d *document) First() *draft { return d.chain[0] }

// Last returns the stage whose rows are the job's.
func (d *document) Last() *draft { return d.chain[len(d.chain)-1] }

// selectBy makes the stage one that selects.
func (j *draft) selectBy(body *plan.Select) { j.selects, j.Body = body, body }

// setLateness completes the stage's timing, which its body repeats.
func (j *draft) setLateness(ms int64) {
	j.Lateness = ms
	j.windows.Window, j.windows.Trigger, j.windows.Lateness = j.Window, j.Trigger, ms
	if b := j.selects; b != nil {
		b.Window, b.Trigger, b.Lateness = j.Window, j.Trigger, ms
	}
}

// finish gives a file without mistakes the defaults that depend on all of it, and returns its plan, without the Review.
func (p *parser) finish() *plan.Plan {
	last, job := p.job, p.job.Plan
	job.OnlyDelivers = last.saysDelivery && job.Retention != plan.Forever
	job.Autoscales = job.Parallelism == 0 && !last.keepsShards && job.NeedsAllShards() == ""
	last.noteDocuments()
	for _, s := range last.Stages() {
		s.settleMicros(p.expressions.ReadsMicros)
		s.settleAlternatives(p.alternatives)
		s.settleProcessingTime()
		s.settleDelivery()
	}
	job.Derive()
	last.settleLateness()
	last.settleOwnLateness()
	if job.Start.Kind == plan.StartAt {
		return plan.New(*job).From(job.Start.Time)
	}
	return plan.New(*job)
}
