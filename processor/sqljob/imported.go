package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
)

// A materialized view that only computes columns of a table stores those, and not the fields that they are made of. A reader would
// store the fields and compute later, so it could not begin with a copy of the view's state. If the view is from another file, or is
// deployed, it therefore keeps a stage of its own. All other views have one anyway.

// imported says which views keep a stage.
type imported struct {
	parts   sourcemap.Parts
	running *plan.Plan // nil for a new job. Another keeps the stages that it has
}

// copiesViews is plan.Plan.CopiesViews for a job that reads views. A single file has the whole query, so it needs no copy. That concerns
// only how a job begins, so a running one stays as it is.
func (im *imported) copiesViews() bool {
	if im.running != nil {
		return im.running.CopiesViews
	}
	return im.parts != nil
}

// keepStage returns the rows of a view, after a stage that stores what the view's own job does, if it needs one.
func (im *imported) keepStage(v *sql.CreateView, s *stage) (*stage, error) {
	computes := func(item sql.Item) bool { return columnOf(item.Expr) == nil && !isConstant(item.Expr) }
	if !im.parts.ImportsAJob(v.Name.Line) || !s.readsTopic() || !s.in.table || s.windows != nil ||
		!slices.ContainsFunc(s.items, computes) {
		return s, nil
	}
	if im.running != nil && !slices.ContainsFunc(im.running.Stages, func(old *plan.Stage) bool { return old.Name == plainName(v.Name.Text) }) {
		return s, nil
	}
	s.name, s.storesItems = v.Name.Text, true
	return s.close()
}
