package job

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// Plan returns what the job means, for Watershed's own packages: its type may change with any release. The plan is put together
// from the job's fields on each call, and shares their memory.
func (j *Job) Plan() *plan.Plan { return j.reviewed(j.Name) }

// bare is Plan without the review.
func (j *Job) bare() *plan.Plan {
	p := plan.New(plan.Plan{Name: j.Name, File: j.File, Stages: lists.Map(j.Stages(), (*Job).stage), Emit: j.Emit, SideOutputs: j.SideOutputs,
		Retention: j.Retention, OnlyDelivers: j.saysDelivery && j.Retention != plan.Forever,
		MaxSession: j.MaxSession, SQLNulls: j.sqlNulls, Start: j.start, Stored: j.terms.stored, Outward: j.Last().outward,
		Scope: j.where, Consistent: j.consistent, TTL: j.ttl, Freeze: j.Last().freeze, ForgetsDeletes: j.Last().forgetsDeletes, Parallelism: j.Last().parallelism, Autoscales: j.Last().autoscales()})
	if j.from.Kind == plan.StartAt {
		return p.From(j.from.Time)
	}
	return p
}

// Needs returns what the body of the job's Plan needs, for Watershed's own packages. It allocates nothing.
func (j *Job) Needs() plan.Needs {
	if b := j.otherBody(); b != nil {
		return b.Needs()
	}
	return j.windows().Needs()
}

// otherBody returns the job's body if it is a field of the job, and nil if the job has windows.
func (j *Job) otherBody() plan.Body {
	switch {
	case j.Fold != nil:
		return j.Fold
	case j.Pipe != nil:
		return j.Pipe
	case j.selects != nil:
		return j.selects
	}
	return nil
}

func (j *Job) windows() *plan.Windows {
	return &plan.Windows{Window: j.Window, Trigger: j.Trigger, Lateness: j.Lateness, Aggregates: j.Aggregates, Derived: j.Derived, Having: j.Having,
		Show: j.show, Clamps: j.clamps, SQLNumbers: j.sqlNumbers(), Strict: j.sqlNulls}
}

// Meaning returns the hash of what the file means: equal for two files exactly if no log gives them different results.
// Comments, spelling, the job's name, sinks, side outputs, emission and retention are not part of it.
func (j *Job) Meaning() [32]byte { return j.bare().Meaning() }

// Diff names what differs between two jobs, in the order of the file: what changes the meaning and needs a new
// generation, and what can change in place.
func (j *Job) Diff(other *Job) (meaning, emission []string) { return j.bare().Diff(other.bare()) }

// Schema returns what the job's cells hold.
func (j *Job) Schema() *crdt.Schema {
	if j.otherBody() == nil && !plan.HasUnique(j.Inputs) {
		return j.windows().Schema() // shards ask for each Advance, and a stage would be allocated
	}
	return j.stage().Cells().Schema
}

// KeyColumns describes Row.KeyValues.
func (j *Job) KeyColumns() []plan.RowColumn { return j.stage().KeyColumns() }

// ValueColumns describes Row.Values.
func (j *Job) ValueColumns() []plan.RowColumn { return j.stage().Body.Columns() }
