package random

import (
	"context"
	"fmt"
	"strconv"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Rescale implements stage.Job. Jobs widen without being asked, so unlike other commands it excuses no delay of their rows.
func (j *job) Rescale(ctx context.Context, endpoints []string, shards int) error {
	j.rescaled.Store(true)
	leaves := func(s standing) bool { return s.parallelism == shards || s.resized }
	return j.give(ctx, &j.rescales, leaves, endpoints, "job", "rescale", j.name, "--parallelism", strconv.Itoa(shards), "--detach")
}

// finishRescale waits until the nodes have ended the last rescale, which they must without help.
func (j *job) finishRescale(ctx context.Context) (ok bool) {
	return !j.rescaled.Load() || j.stage.Eventually(ctx, verdict.Switches, "the rescale of "+j.name+" is to end", func(ctx context.Context) error {
		for _, r := range j.stage.Cluster.DataRegions() {
			if err := j.checkRescaled(ctx, r); err != nil {
				return fmt.Errorf("in %s: %w", r.Name, err)
			}
		}
		return nil
	})
}

func (j *job) checkRescaled(ctx context.Context, in *cluster.Region) error {
	c, err := j.stage.Cluster.Client(in.Nodes)
	if err != nil {
		return err
	}
	defer c.Close()
	shown, err := c.ShowJobBriefly(ctx, j.name)
	switch r := shown.GetJob().GetLineage().GetRescale(); r.GetPhase() {
	case "", "cancelled": // awaitStanding judges whether that is right
	case "done":
		j.stage.Verdicts.Held(verdict.Switches, 1)
	default:
		return fmt.Errorf("it waits for %q", r.GetWaitsFor())
	}
	return err
}
