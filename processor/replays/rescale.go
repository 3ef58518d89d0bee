package replays

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/jobview"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// AwaitRescale returns when the rescale that a Lineage has begun is done, or when only the deletion of the old state is held up. It
// changes nothing, so the rescale goes on if it fails.
func (f Follower) AwaitRescale(ctx context.Context, begun *watershedv1.Lineage) (*watershedv1.Rescale, error) {
	var said string
	for told := time.Now(); clock.Sleep(ctx, askEvery); {
		shown, err := f.Show(ctx, begun.GetJob())
		if err != nil {
			return nil, err
		}
		l := shown.GetJob().GetLineage()
		r := l.GetRescale()
		switch {
		case bytes.Compare(l.GetId(), begun.GetId()) < 0: // this node has yet to hear of it
			continue
		case r.GetBeganMs() != begun.GetRescale().GetBeganMs():
			return nil, fmt.Errorf("the job no longer has this rescale: see `watershed job show %s`", begun.GetJob())
		case r.GetPhase() == "cancelled":
			return nil, errors.New(jobview.NewRescale(r).String())
		case r.GetPhase() == "done", r.GetPhase() == "switched" && r.GetWaitsFor() != "":
			return r, nil
		}
		if line := jobview.NewRescale(r).String(); line != said {
			said = line
			f.Tell(line)
		}
		if time.Since(told) >= tellEvery {
			told = time.Now()
			f.tellProgress(ctx, r.GetGeneration())
		}
	}
	return nil, ctx.Err()
}

// tellProgress says how far a generation is, if it is behind.
func (f Follower) tellProgress(ctx context.Context, name string) {
	shown, err := f.Show(ctx, name)
	if p := shown.GetJob().GetProgress(); err == nil && !p.GetCaughtUp() {
		f.Tell(name + ": " + jobview.Describe(p))
	}
}
