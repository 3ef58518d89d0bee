package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// appliedText says whether a file has changed anything.
var appliedText = map[bool]string{true: "applied", false: "unchanged"}

// appliesFiles makes cmd read the files that its arguments name, and pass them to apply.
func appliesFiles(cmd *cobra.Command, noun string,
	apply func(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, files []string, texts [][]byte) error,
) *cobra.Command {
	var o connection
	var in scriptFlags
	if noun != "table" {
		in.flag(cmd)
	}
	cmd.Args = someArgs
	cmd.RunE = func(cmd *cobra.Command, files []string) error {
		texts, err := in.readAll(noun, files)
		if err != nil {
			return err
		}
		return o.with(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
			return apply(ctx, cmd, c, f, files, texts)
		})
	}
	o.flags(cmd, time.Minute, "how long to try, for each file")
	return cmd
}
