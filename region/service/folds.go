package service

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// Folds reports whether a node can call a job's fold.
type Folds interface {
	CheckFold(ctx context.Context, f *job.Fold) error
}

// checkFold returns why this node can't call a job's fold. Any node may come to lead a shard, and any region to own it.
func (s *Server) checkFold(ctx context.Context, j *job.Job) (problems []string) {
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

// readable fails for a job whose rows no shard keeps.
func readable(g *shard.Generation) error {
	if !g.Job.Needs().Owner {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "job %s has a fold, whose rows go to its sinks alone; watershed job show says how far it has come", g.Name)
}

// toFoldState returns what is confirmed of a generation's fold on a replica; nil if it has none, or that can't be read.
func toFoldState(r *replica.Replica, g *shard.Generation) *watershedv1.FoldState {
	if !g.Job.Needs().Owner {
		return nil
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil
	}
	defer snap.Close()
	v, err := snap.Fold(g.ID, snap.Ownership().Record.Confirmed)
	if err != nil {
		return nil
	}
	sent, err := v.Sent()
	if err != nil {
		return nil
	}
	owner, _ := snap.Owner()
	return &watershedv1.FoldState{Owner: string(owner), EndMs: v.Done.End, Keys: v.Keys, Events: v.Events, Rows: v.Written.Rows,
		Unsent: v.Written.Rows - sent.Least(g.Job.FoldOutlets()).Rows, Refused: v.Refused, LastRefusal: v.LastRefusal,
		Warning: r.FoldWarning(g.ID)}
}
