package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

// completeTables and completeJobs complete the first argument with the name of a table or a job.
var completeTables, completeJobs = completeNames((*client.Client).ListTables), completeNames((*client.Client).ListGenerations)

func completeNames[T interface{ GetName() string }](list func(*client.Client, context.Context) ([]T, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var o connection
		o.endpoints, _ = cmd.Flags().GetStringArray("endpoint")
		if len(args) > 0 || len(o.addresses()) == 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		c, err := client.New(o.addresses(), client.WithPatience(time.Second))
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
