package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

// CompleteTables and CompleteJobs complete the first argument with the name of a table or a job.
var CompleteTables, CompleteJobs = CompleteNames((*client.Client).ListTables), CompleteNames((*client.Client).ListGenerations)

// CompleteNames completes the first argument with the names that a deployment lists.
func CompleteNames[T interface{ GetName() string }](list func(*client.Client, context.Context) ([]T, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var o Connection
		o.Endpoints, _ = cmd.Flags().GetStringArray("endpoint")
		if len(args) > 0 || len(o.Addresses()) == 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		c, err := client.New(o.Addresses(), client.WithPatience(time.Second))
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer c.Close()
		found, err := list(c, cmd.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return lists.Map(found, T.GetName), cobra.ShellCompDirectiveNoFileComp
	}
}
