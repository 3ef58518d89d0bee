package random

import (
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Pause implements stage.Job.
func (j *job) Pause(ctx context.Context, endpoints []string) error {
	j.paused.Store(true)
	defer j.paused.Store(true) // another operator may have resumed it meanwhile
	return j.give(ctx, &j.rates, func(s standing) bool { return s.paused }, endpoints, "job", "pause", j.name)
}

// Resume implements stage.Job. In the formats in which a takeover may undo it, it fails while a region lacks the change.
func (j *job) Resume(ctx context.Context, endpoints []string) error {
	firm := j.stage.HasQuorumCatalog()
	if err := j.give(ctx, &j.rates, func(s standing) bool { return !s.paused }, endpoints, "job", "resume", j.name); err != nil {
		return err
	}
	if last := j.rates.Last(); !firm && len(last.Holders) < last.Regions {
		return errors.New("the change has not reached every region")
	}
	j.paused.Store(false)
	return nil
}

// keepResumed resumes the job whenever a fork or a destroyed disk has paused it again, until ctx ends.
func (j *job) keepResumed(ctx context.Context) {
	for clock.Sleep(ctx, time.Second) {
		if !j.paused.Load() {
			within, cancel := context.WithTimeout(ctx, 2*time.Second)
			_ = j.resumeIfLost(within) // it is tried again
			cancel()
		}
	}
}

// finishPause does so once more, after the last fault.
func (j *job) finishPause(ctx context.Context) (ok bool) {
	return j.stage.Eventually(ctx, verdict.Drain, j.name+" is to be resumed", j.resumeIfLost)
}

// resumeIfLost repeats a resume only if it need not last, and the job is seen to be paused.
func (j *job) resumeIfLost(ctx context.Context) error {
	if len(j.rates.Commands()) == 0 || isFirm(j.stage, &j.rates) {
		return nil
	}
	for _, r := range j.stage.Cluster.DataRegions() {
		c, err := j.stage.Cluster.Client(r.Nodes)
		if err != nil {
			return err
		}
		shown, err := c.ShowJobBriefly(ctx, j.name)
		_ = c.Close() // it has nothing under way
		if err != nil {
			return err
		}
		if shown.GetJob().GetState() == "paused" {
			return j.Resume(ctx, r.Nodes.Endpoints())
		}
	}
	return nil
}
