package job

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// bare returns the plan of the whole job, without its Review.
func (j *draft) bare() *plan.Plan {
	p := plan.New(plan.Plan{Name: j.Name, File: j.File, Stages: lists.Map(j.Stages(), (*draft).stage), Emit: j.Emit, SideOutputs: j.SideOutputs,
		Retention: j.Retention, OnlyDelivers: j.saysDelivery && j.Retention != plan.Forever,
		MaxSession: j.MaxSession, SQLNulls: j.sqlNulls, Start: j.start, Stored: j.terms.stored, Outward: j.Last().outward, Types: j.Last().types, Reads: j.Last().reads,
		Scope: j.where, Consistent: j.consistent, TTL: j.ttl, Freeze: j.Last().freeze, ForgetsDeletes: j.Last().forgetsDeletes, Parallelism: j.Last().parallelism, Autoscales: j.Last().autoscales()})
	if j.start.Kind == plan.StartAt {
		return p.From(j.start.Time)
	}
	return p
}

// Needs returns what the stage's body needs.
func (j *draft) Needs() plan.Needs {
	if b := j.otherBody(); b != nil {
		return b.Needs()
	}
	return j.windows().Needs()
}

// otherBody returns the job's body if it is a field of the job, and nil if the job has windows.
func (j *draft) otherBody() plan.Body {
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

func (j *draft) windows() *plan.Windows {
	return &plan.Windows{Window: j.Window, Trigger: j.Trigger, Lateness: j.Lateness, Aggregates: j.Aggregates, Derived: j.Derived, Having: j.Having,
		Show: j.show, Clamps: j.clamps, SQLNumbers: j.sqlNumbers(), Strict: j.sqlNulls}
}

// Schema returns what the job's cells hold.
func (j *draft) Schema() *crdt.Schema {
	if j.otherBody() == nil && !plan.HasUnique(j.Inputs) {
		return j.windows().Schema() // shards ask for each Advance, and a stage would be allocated
	}
	return j.stage().Cells().Schema
}

// KeyColumns describes Row.KeyValues.
func (j *draft) KeyColumns() []plan.RowColumn { return j.stage().KeyColumns() }

// ValueColumns describes Row.Values.
func (j *draft) ValueColumns() []plan.RowColumn { return j.stage().Body.Columns() }
