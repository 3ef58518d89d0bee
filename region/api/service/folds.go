package service

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/processor/plan"
)

// Folds reports whether a node can call a job's fold.
type Folds interface {
	CheckFold(ctx context.Context, f *plan.Fold) error
}

// checkFold returns why this node can't call a job's fold. Any node may come to lead a shard, and any region to own it.
func (s *Server) checkFold(ctx context.Context, j *plan.Plan) error {
	switch {
	case !j.Needs().Processor:
		return nil
	case s.o.Folds == nil:
		return errors.New("the node has no UDF servers: set `processors` in the node's configuration file")
	}
	return s.o.Folds.CheckFold(ctx, j.Fold)
}
