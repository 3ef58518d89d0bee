package service

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/layout"
)

// loadWithLayout loads a checked file with some versions, or with the older ones that keep the layout of its sinks.
func (s jobService) loadWithLayout(ctx context.Context, name string, j *plan.Plan, pins []job.Pinned) (_ *plan.Plan, err error) {
	r := layout.Request{File: name, Replay: s.replay}
	if j.Scope.RunsIn(s.o.RegionID()) {
		r.Targets = s.o.Layouts
	}
	file := j.File
	if live, runs := s.o.Router.State(0).Registry().Serving(j.Name); runs {
		r.Serving, err = job.Load(live.Name, live.File, live.Pinned)
		if err != nil { // then it writes to no sink here
			return job.Load(name, file, pins)
		}
		if !s.replay {
			file = layout.FileFor(ctx, r.Serving, j)
		}
	}
	r.Plan, err = job.Load(name, file, pins)
	if err != nil {
		return nil, err
	}
	r.PreferOld = s.o.EditionChoice().Value().OldLayouts() && r.Plan.Review.Uses[plan.EditionPin] == 0
	chosen, warnings := r.Choose(ctx)
	chosen.Review.Warnings = slices.Concat(warnings, chosen.Review.Warnings)
	return chosen, ctx.Err() // an interrupted choice may be the wrong one
}

// hasCorrectedSQL reports whether a plan has the versions that go with a corrected translation.
func hasCorrectedSQL(p *plan.Plan) bool {
	return p.Versions["nulls"] > 1 || p.Versions[plan.OldNumbersPin] > 0
}
