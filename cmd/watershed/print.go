package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// outputFlags holds the flag of all commands that print data.
type outputFlags struct {
	output string
	csv    bool // the command prints rows, and offers CSV too; set it before calling flags
}

func (p *outputFlags) flags(cmd *cobra.Command) {
	formats := []string{"table", "json", "jsonl"}
	if p.csv {
		formats = slices.Insert(formats, 1, "csv")
	}
	cmd.Flags().StringVar(&p.output, "output", "",
		"how to print: "+listed(formats[:len(formats)-1])+" or jsonl (default table on a terminal, else jsonl)")
	complete := cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)
	if err := cmd.RegisterFlagCompletionFunc("output", complete); err != nil {
		panic(err)
	}
}

func (p *outputFlags) format(cmd *cobra.Command) (output.Format, error) {
	parse := output.ParseFormat
	if p.csv {
		parse = output.ParseRowFormat
	}
	f, err := parse(p.output, cmd.OutOrStdout())
	if err != nil {
		return f, usage(err)
	}
	return f, nil
}

// tell prints a line of progress to standard error.
func tell(cmd *cobra.Command, line string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s\n", output.Printable(line))
}

// warn prints warnings to standard error, one per line.
func warn(cmd *cobra.Command, about string, warnings []string) {
	for _, w := range warnings {
		if !sqljob.IsReport(w) {
			w = about + ": " + w
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: warning: %s\n", output.Printable(w))
	}
}

// warnUnreplicated says in which regions a change of the catalog is not in effect yet. It does so in every output format. The
// command still succeeds, since a job must be manageable while a region is down.
func warnUnreplicated(cmd *cobra.Command, about string, missing []string) {
	if len(missing) > 0 {
		warn(cmd, about, []string{"the change is not yet replicated to " + strings.Join(missing, ", ") +
			", and takes effect there once the regions are connected"})
	}
}
