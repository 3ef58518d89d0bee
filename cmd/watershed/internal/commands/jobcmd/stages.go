package jobcmd

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/plan"
)

// addStages adds the graph and the table of stages, each with an empty line, or nothing if there are none.
func addStages(p *output.Page, stages []jobview.Stage) {
	if jobview.AddGraph(p, stages) {
		p.Gap()
	}
	if len(stages) > 0 {
		p.Table([]string{"STAGE", "WATERMARK", "HORIZON"}, lists.Map(stages, func(s jobview.Stage) []any { return []any{s.Stage, s.Watermark, s.Horizon} }))
		p.Gap()
	}
}

// plannedStages describes the stages of a job. It returns nil for a pipe, and for a job that only aggregates or folds its records.
func plannedStages(j *plan.Plan) []jobview.PlannedStage {
	if len(j.Stages) == 1 && !j.Last().Keys().Named {
		return nil
	}
	return lists.Map(j.Stages, func(s *plan.Stage) jobview.PlannedStage {
		return jobview.NewPlannedStage(s, s.IsLast(), j.Retention)
	})
}
