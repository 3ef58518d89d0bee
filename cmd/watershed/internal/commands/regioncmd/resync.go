package regioncmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// resyncEvery is the interval at which `region resync` looks whether the states are taken.
const resyncEvery = 500 * time.Millisecond

// resyncJSON is the output of `region resync`.
type resyncJSON struct {
	Region string   `json:"region"`
	Shards []uint32 `json:"shards"` // that had waited for a proof
}

func newRegionResync() *cobra.Command {
	cmd := &cobra.Command{
		Use: "resync REGION", Short: "Let a lagging region copy another region's state without verification",
		Long: "A region that is far behind copies the state of another region, after verifying that both have read the same records.\n" +
			"If neither the stored offsets and hashes nor the topics can prove that any more, the region stays behind, and\n" +
			"`topology` reports it. This command skips the verification for the region's current state, and waits until the state\n" +
			"is copied. If the regions did read different records, those that only REGION has counted are lost. It is safe to run\n" +
			"it again.",
		Example: "  watershed region resync eu-west --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, 10*time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		shards, err := c.ResyncRegion(ctx, args[0])
		if err == nil && len(shards) > 0 {
			err = awaitResync(ctx, c, args[0])
		}
		switch w, name := cmd.OutOrStdout(), output.Printable(args[0]); {
		case err != nil:
			return fmt.Errorf("region resync: %w", err)
		case f != output.Table:
			err = output.Object(w, f, resyncJSON{args[0], append([]uint32{}, shards...)})
		case len(shards) == 0:
			_, err = fmt.Fprintf(w, "no shard of %s waits for a proof: nothing was done\n", name)
		default:
			_, err = fmt.Fprintf(w, "%s has taken the other regions' state without proof; shards that had waited: %d\n", name, len(shards))
		}
		return err
	})
}

// awaitResync waits until a region answers, and none of its shards waits for a proof.
func awaitResync(ctx context.Context, c *client.Client, region string) error {
	left := "the region does not answer"
	for clock.Sleep(ctx, resyncEvery) {
		t, err := c.Topology(ctx)
		if err != nil {
			continue
		}
		for _, r := range t.GetRegions() {
			if r.GetName() != region || !r.GetReachable() {
				continue
			}
			if left = unproved(r); left == "" {
				return nil
			}
		}
	}
	return fmt.Errorf("the region has not copied all state yet (%s), and continues in the background: %w", left, ctx.Err())
}

// unproved returns why the first of a region's shards that waits for a proof does so; "" if none does.
func unproved(r *watershedv1.Region) string {
	for _, s := range r.GetShards() {
		for _, l := range s.GetLag() {
			if l.GetUnproved() != "" {
				return output.Printable(fmt.Sprintf("shard %d does not take the state of %s: %s", s.GetShard(), l.GetRegion(), l.GetUnproved()))
			}
		}
	}
	return ""
}
