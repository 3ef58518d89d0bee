package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// tryTargetsWithin is short, since a database that does not answer delays each check of each job by this long.
const tryTargetsWithin = 2 * time.Second

// tryTargets asks this region's targets whether they can take the rows of a job's new sinks. One that would lose some is a problem.
// One that does not answer is passed over, since each outlet makes the same check before it writes.
func (m *Manager) tryTargets(ctx context.Context, name string, j *plan.Plan) (problems, warnings []string) {
	if m.o.TrySink == nil || !j.Scope.RunsIn(m.o.RegionID()) {
		return nil, nil
	}
	st := m.o.Router.State(0)
	live, _ := st.Catalog().Serving(j.Name)
	var running []string
	changed := false
	if g := st.Generation(live.Generation); g != nil {
		running, changed = g.Plan.Emit.Outlets(), g.Plan.Meaning() != j.Meaning()
	}
	ctx, cancel := context.WithTimeout(ctx, tryTargetsWithin)
	defer cancel()
	answers := workflow.Each(j.Emit.Sinks, workflow.All, func(sink sinks.Sink) (altered []string, err error) {
		if !sinks.Named(sink.Kind()).TriedFirst || (slices.Contains(running, sinks.OutletOf(sink)) && !changed) {
			return nil, nil
		}
		alters := func(warning string) { altered = append(altered, warning) }
		err = m.o.TrySink(ctx, emit.Spec{Stage: j.Last().Public(), Shards: m.o.Shards, Sinks: []sinks.Sink{sink}, Alters: alters})
		return altered, err
	})
	for i, answer := range answers {
		for _, warning := range answer.Value {
			warnings = append(warnings, fmt.Sprintf("%s: %s", j.SourceMap().Sink(i), warning))
		}
		switch {
		case slices.Contains(running, sinks.OutletOf(j.Emit.Sinks[i])): // a switch checks whether it fits
		case errors.Is(answer.Err, emit.ErrLossy):
			problems = append(problems, fmt.Sprintf("%s: %s: %v", name, j.SourceMap().Sink(i), answer.Err))
		case errors.Is(answer.Err, emit.ErrShape):
			warnings = append(warnings, fmt.Sprintf("the rows of %s will wait: %v", j.SourceMap().Sink(i), answer.Err))
		}
	}
	return problems, warnings
}

// unwritable returns which sinks of a job this node can't write to, and why. These are warnings, as for a missing topic: the
// rows wait until the node can.
func (m *Manager) unwritable(j *plan.Plan) (warnings []string) {
	if m.o.CheckSink == nil || !j.Scope.RunsIn(m.o.RegionID()) {
		return nil
	}
	for i, sink := range j.Emit.Sinks {
		if err := m.o.CheckSink(sink); err != nil {
			warnings = append(warnings, fmt.Sprintf("node %s of region %s can't write to %s, so its rows will wait: %v",
				m.o.Node, m.o.Region, j.SourceMap().Sink(i), err))
		}
	}
	return warnings
}
