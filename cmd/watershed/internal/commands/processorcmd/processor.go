// Package processorcmd has `processor`, which tests and describes UDF servers.
package processorcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/udf"
	"github.com/watershed-db/watershed/processor/conformance"
	"github.com/watershed-db/watershed/processor/remote"
)

// New returns `watershed processor`.
func New() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "processor",
		Short:   "Test and describe processors: the programs that serve your UDFs",
		Example: "  watershed processor test zones.py",
	}, newProcessorDescribe(), newProcessorTest())
}

func newProcessorTest() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test FILE.py|FILE.js|FILE.jar|COMMAND [ARGUMENT...]",
		Short: "Test that a processor follows the UDF protocol",
		Long: "Start a processor as a node does, and call each of its functions with nulls, strings of all kinds, the largest\n" +
			"numbers, empty and large batches, and one record at a time. The results are printed. Records that a function rejects\n" +
			"count as invalid in a job. The exit status is 1 if a function returns a different result for the same record, or if\n" +
			"its SDK violates the protocol.",
		Example: "  watershed processor test zones.py\n" +
			"  watershed processor test ./zones --cities cities.csv",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Usagef("%s needs a file or a command", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			program, err := remote.Program(udf.Command(args), os.Environ(), 0)
			if err != nil {
				return fmt.Errorf("processor test: %s: %w", args[0], err)
			}
			out := cmd.OutOrStdout()
			err = conformance.Run(cmd.Context(), program, func(r conformance.Result) {
				word, what := "ok  ", r.Check
				if r.Function != "" {
					what = r.Function + ": " + what
				}
				if r.Err != nil {
					word, r.Note = "FAIL", remote.Advise(r.Err).Error()
				}
				if r.Note != "" {
					what += ": " + r.Note
				}
				fmt.Fprintln(out, word, what)
			})
			if err != nil {
				return fmt.Errorf("processor test: %w", err)
			}
			return nil
		},
	}
	cmd.Flags().SetInterspersed(false) // arguments after the command belong to it
	return cmd
}
