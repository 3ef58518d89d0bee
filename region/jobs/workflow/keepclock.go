package workflow

import (
	"context"
	"time"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// clockLookEvery is how often a region looks whether its clock is stopped, and clockSealWithin bounds one try to seal it.
const clockLookEvery, clockSealWithin = time.Second, time.Minute

// KeepClock seals the region's clock when its topic has lost ticks that a job has yet to read. Only the latest tick counts, so no
// operator has to decide anything. A reader that skipped them by itself would part from the shards and regions that have read some of
// them. It is a task of shard 0's leader.
func (w *Runner) KeepClock(ctx context.Context) {
	var warned clock.LogLimiter
	begun := map[crdt.Source]bool{} // another region may have promised what only the seal ends
	for range clock.Rounds(ctx, clockLookEvery) {
		state := w.Router.State(0)
		if state.ReadsTicksAsData() {
			continue
		}
		for _, part := range w.partitionsOf(crdt.Source{Region: crdt.RegionID(w.Region), Topic: plan.ClockTopic}) {
			if !begun[part] && !coordinator.Unfit(state, part) && !w.promised(part) {
				continue
			}
			begun[part] = true
			if err := w.sealClock(ctx, part); err == nil {
				w.Logger.Info("the clock's topic has lost records, so now() goes on from the latest", "partition", nameOf(part))
			} else if ctx.Err() == nil && warned.Due(nameOf(part)) {
				w.Logger.Warn("the clock's topic has lost records, and now() can't go on yet; retrying", "partition", nameOf(part),
					"error", status.Convert(err).Message())
			}
		}
	}
}

// sealClock seals a partition of the clock, also for the jobs that still read it. All go on from its latest record.
func (w *Runner) sealClock(ctx context.Context, part crdt.Source) error {
	ctx, cancel := context.WithTimeout(ctx, clockSealWithin)
	defer cancel()
	if err := roomForSeal(w.catalog().Seals()); err != nil {
		return err
	}
	if _, err := w.Coordinator.Log(ctx, part); err != nil { // before any shard promises what only a seal ends
		return err
	}
	seal, err := w.agreeOnSeal(ctx, w.Holders(), part, true)
	if err != nil {
		return err
	}
	now, err := w.Coordinator.Log(ctx, part) // no shard has a later tick, so no job's time steps back
	if err != nil {
		return err
	}
	seal.First, seal.TopicID = max(now.Start, now.End-1), now.TopicID
	_, err = w.enterSeal(ctx, seal)
	return err
}
