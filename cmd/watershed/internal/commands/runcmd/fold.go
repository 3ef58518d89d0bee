package runcmd

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// runResult is a run's result once its inputs are read.
type runResult struct {
	rows func(emit func(*rows.Row) error) error
	flat []sqljob.Column // nil, unless only these are printed
	// Besides those of the run:
	left     []bounded.LeftOut
	warnings []string
}

// checkFold fails, before anything is read, if a job's fold is missing.
func checkFold(ctx context.Context, j *plan.Plan, started remote.Set) error {
	switch {
	case !j.Needs().Processor:
		return nil
	case len(started) == 0:
		return fmt.Errorf("the job calls the stateful UDF %s, but no program that implements it is given: add --processor FILE.py", j.Fold.Call())
	}
	return started.CheckFold(ctx, j.Fold)
}

// resultOf returns the result of a run that has read its inputs. If the job has a fold, it folds the events first, and
// counts those that are refused. A fold is called once: it may answer differently the second time.
func resultOf(ctx context.Context, r *bounded.Run, j *plan.Plan, started remote.Set, stats *bounded.Stats) (runResult, error) {
	if j.Needs().Queries {
		return runResult{rows: func(emit func(*rows.Row) error) error { return r.RowsContext(ctx, emit) }}, nil
	}
	folded, err := r.Fold(ctx, started)
	if err != nil {
		return runResult{}, err
	}
	out := runResult{rows: folded.Rows, warnings: folded.Warnings}
	if n := folded.Refused.Events; n > 0 {
		out.left, stats.Invalid = append(out.left, folded.Refused), stats.Invalid+n
	}
	return out, nil
}
