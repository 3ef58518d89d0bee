package inspectcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// skippedJSON says how far a job skips the records of a partition that it can't apply.
type skippedJSON struct {
	Source string `json:"source"`
	Job    string `json:"job"`
	Offset int64  `json:"offset"`
}

func newSourceSkip() *cobra.Command {
	var in watershedv1.SkipRequest
	cmd := &cobra.Command{
		Use:   "skip SOURCE",
		Short: "Resume a partition that stopped at a record which a job can't apply",
		Long: "Let a job go past the record at which a partition has stopped. An invalid change is written to the topic for rejected\n" +
			"records, and its row keeps its old values. With a later offset, no record up to that one stops the partition, and the\n" +
			"valid ones are applied. A skip can't be undone, but a replay reads the records again.",
		Example: "  watershed source skip us-east/accounts/3 --job balances --offset 1042 --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().StringVar(&in.Name, "job", "", "the job that has stopped, or one of its generations")
	cmd.Flags().Int64Var(&in.Offset, "offset", 0, "offset of the last record to skip")
	cli.RequireFlags(cmd, "job", "offset")
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		in.Source = args[0]
		answer, err := c.Skip(ctx, &in)
		if err != nil {
			return fmt.Errorf("skip in %s: %w", args[0], err)
		}
		cli.WarnUnreplicated(cmd, "skip", answer.GetMissing())
		if f != output.Table {
			return output.Objects(cmd.OutOrStdout(), f, []skippedJSON{{in.GetSource(), in.GetName(), in.GetOffset()}})
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "job %s goes on in %s, past offset %d\n", in.GetName(), in.GetSource(), in.GetOffset())
		return err
	})
}
