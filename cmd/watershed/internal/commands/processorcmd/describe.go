package processorcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/udf"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

func newProcessorDescribe() *cobra.Command {
	return &cobra.Command{
		Use:   "describe FILE.py|FILE.js|FILE.jar|COMMAND|unix:PATH",
		Short: "Print the job file lines that call a processor's functions",
		Long: "Start a processor, and print the job file lines that call it: for each function, a source's `process`; for each fold,\n" +
			"a source's `takes` and the job's `fold`. If a record's field is named differently from the parameter, add with:\n" +
			"{PARAMETER: \"FIELD\"}.",
		Example: "  watershed processor describe zones.py",
		Args:    cli.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := udf.Config(args[0], remote.Usual, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			p := remote.Start(cfg)
			defer p.Close()
			d, err := p.Describe(cmd.Context())
			if err != nil {
				return err
			}
			members := lists.Map(d.Functions, func(f *processorv1.Function) string { return processMember(d.Name, f) })
			for _, f := range d.Folds {
				members = append(members, foldMembers(d.Name, f))
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), strings.Join(members, "\n"))
			return err
		},
	}
}

// processMember returns what stands in a job's source.
func processMember(processor string, f *processorv1.Function) string {
	lines := []string{
		"    process:",
		"      call: " + processor + "." + f.Name,
		fmt.Sprint("      version: ", f.Version),
		"      takes: " + sheet.Show(remote.Fields(f.Takes)),
		"      gives: " + sheet.Show(remote.Fields(f.Gives)),
	}
	return printable(lines)
}

// foldMembers returns what stands in a job's source, and below the sources.
func foldMembers(processor string, f *processorv1.Function) string {
	return printable([]string{
		"    takes: " + sheet.Show(remote.Fields(f.Takes)),
		"fold:",
		"  call: " + processor + "." + f.Name,
		fmt.Sprint("  version: ", f.Version),
		"  gives: " + sheet.Show(remote.Fields(f.Gives)),
	})
}

func printable(lines []string) string {
	for i, line := range lines {
		lines[i] = output.Printable(line) + "\n"
	}
	return strings.Join(lines, "")
}
