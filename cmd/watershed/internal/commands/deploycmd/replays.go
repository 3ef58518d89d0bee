package deploycmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// jobCatalog is the part of a client that shows jobs and pipes.
type jobCatalog interface {
	ListJobs(context.Context) ([]*watershedv1.Job, error)
	ShowJob(context.Context, string) (*watershedv1.ShowJobResponse, error)
	ListPipes(context.Context) ([]*watershedv1.Job, error)
	ShowPipe(context.Context, string) (*watershedv1.Job, error)
}

// adviseReplays warns of the jobs and pipes whose rows from before an upgrade may be wrong. The upgrade stands if they can't be read.
func adviseReplays(ctx context.Context, cmd *cobra.Command, c jobCatalog) {
	showJob := func(ctx context.Context, name string) (*watershedv1.Job, error) {
		shown, err := c.ShowJob(ctx, name)
		return shown.GetJob(), err
	}
	err := advise(ctx, cmd, c.ListJobs, showJob)
	if err == nil {
		err = advise(ctx, cmd, c.ListPipes, c.ShowPipe)
	}
	if err != nil {
		cli.Tell(cmd, fmt.Sprintf("not all jobs were checked for rows that need a replay, which `watershed job show` does too: %v", err))
	}
}

func advise(ctx context.Context, cmd *cobra.Command, list func(context.Context) ([]*watershedv1.Job, error),
	show func(context.Context, string) (*watershedv1.Job, error)) error {
	all, err := list(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Compact(lists.Map(all, (*watershedv1.Job).GetName)) {
		j, err := show(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		cli.Warn(cmd, name, lists.Filter(j.GetWarnings(), retired.IsWarning))
	}
	return nil
}
