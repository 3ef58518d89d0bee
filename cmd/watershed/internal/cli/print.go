package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// OutputFlags holds the flag of all commands that print data.
type OutputFlags struct {
	Output string
	CSV    bool // the command prints rows, and offers CSV too; set it before calling AddFlags
}

// AddFlags adds --output to a command.
func (p *OutputFlags) AddFlags(cmd *cobra.Command) {
	formats := []string{"table", "json", "jsonl"}
	if p.CSV {
		formats = slices.Insert(formats, 1, "csv")
	}
	cmd.Flags().StringVar(&p.Output, "output", "",
		"how to print: "+Listed(formats[:len(formats)-1])+" or jsonl (default table on a terminal, else jsonl)")
	complete := cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)
	if err := cmd.RegisterFlagCompletionFunc("output", complete); err != nil {
		panic(err)
	}
}

// Format returns the format that the flag names, or else the default for the command's output.
func (p *OutputFlags) Format(cmd *cobra.Command) (output.Format, error) {
	parse := output.ParseFormat
	if p.CSV {
		parse = output.ParseRowFormat
	}
	f, err := parse(p.Output, cmd.OutOrStdout())
	if err != nil {
		return f, Usage(err)
	}
	return f, nil
}

// Tell prints a line of progress to standard error.
func Tell(cmd *cobra.Command, line string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s\n", output.Printable(line))
}

// Warn prints warnings to standard error, one per line.
func Warn(cmd *cobra.Command, about string, warnings []string) {
	for _, w := range warnings {
		if !sqljob.IsReport(w) {
			w = about + ": " + w
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: warning: %s\n", output.Printable(w))
	}
}

// WarnUnreplicated says in which regions a change of the catalog is not in effect yet. It does so in every output format. The
// command still succeeds, since a job must be manageable while a region is down.
func WarnUnreplicated(cmd *cobra.Command, about string, missing []string) {
	if len(missing) > 0 {
		Warn(cmd, about, []string{"the change is not yet replicated to " + strings.Join(missing, ", ") +
			", and takes effect there once the regions are connected"})
	}
}
