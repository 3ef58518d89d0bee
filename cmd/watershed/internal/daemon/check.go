package daemon

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/processor/output"
)

// PrintChecks prints a line for each outcome, and fails if one has.
func PrintChecks(cmd *cobra.Command, file string, outcomes []parts.Outcome) error {
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	var lines, failed []string
	for _, o := range outcomes {
		switch {
		case o.Err == nil:
			lines = append(lines, "ok      "+o.What)
		case o.Failed():
			lines = append(lines, "FAILED  "+o.What+": "+cli.OneLine(o.Err))
			failed = append(failed, o.What)
		default:
			lines = append(lines, "note    "+o.What+": "+cli.OneLine(o.Err))
		}
	}
	if err := output.Text(cmd.OutOrStdout(), lines...); err != nil || len(failed) == 0 {
		return err
	}
	return fmt.Errorf("the configuration file %s failed these checks: %s", file, cli.Listed(failed))
}
