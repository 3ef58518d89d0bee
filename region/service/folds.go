package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Folds reports whether a node can call a job's fold.
type Folds interface {
	CheckFold(ctx context.Context, f *job.Fold) error
}

// checkFold returns why this node can't call a job's fold. Any node may come to lead a shard, and any region to own it.
func (s *Server) checkFold(ctx context.Context, j *plan.Plan) (problems []string) {
	if !j.Needs().Processor {
		return nil
	}
	err := errors.New("it has no processors")
	if s.o.Folds != nil {
		err = s.o.Folds.CheckFold(ctx, j.Fold)
	}
	if err != nil {
		problems = append(problems, fmt.Sprintf("node %s of region %s%s%s: %v", s.o.Node, s.o.Region, cantCall, j.Fold.Call(), err))
	}
	return problems
}
