package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region"
)

// Exit statuses.
const (
	statusOK          = 0
	statusFailure     = 1 // one line on standard error explains it
	statusUsage       = 2 // wrong usage
	statusUnknown     = 3 // of a write or a change of the catalog: it may or may not have been applied
	statusRemoved     = 4 // of a node: it was removed from its region, so starting it again is of no use
	statusInterrupted = 130
)

// usageError says that the command line was used wrongly.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }

func (e usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// exactArgs is cobra.ExactArgs with a usage error.
func exactArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return usagef("%s takes %d %s, not %d", cmd.CommandPath(), n, plural(n, "argument"), len(args))
		}
		return nil
	}
}

// newRoot returns the command with all its subcommands.
func newRoot() *cobra.Command {
	root := group(&cobra.Command{
		Use:     "watershed",
		Version: version().Version, // for --version
		Short:   "An active-active, geo-replicated stream processor",
		Long: "Watershed is an active-active, geo-replicated stream processor. It runs SQL over Kafka topics in several regions. Each\n" +
			"region ingests events locally and keeps running during a network partition. Once they are reconnected, all regions\n" +
			"converge to identical results.",
		Example: "  watershed run --job job.yaml --input edits=edits.jsonl.gz\n" +
			"  watershed job apply job.yaml --endpoint 127.0.0.1:7401\n" +
			"  watershed query edits --endpoint 127.0.0.1:7401 --closed",
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usageError{fmt.Errorf("%s: %w", cmd.CommandPath(), err)}
	})
	root.AddCommand(newRun(), newJob(), newPipe(), newExplain(), newAudit(), newTable(), newProcessor(), newQuery(), newSQL(), newWatch(), newSource(), newTopology(), newOwner(), newRegion(), newConflicts(), newDrill(), newShard(), newCheckpoint(), newSavepoint(), newUpgrade(),
		newVersion(), newCompletion(), newMan())
	root.AddCommand(newInit(), newNode(), newMirror(), newController(), newDev(), newDemo(), newProduce(), newConsume(), newEmbeddedKafka())
	root.AddCommand(newCert(), newToken())
	markDestroying(root)
	wrapFlagHelp(root)
	return arrange(root, rootSections)
}

// execute runs one command line and returns its exit status. It prints errors to stderr in one line.
func execute(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return statusOK
	}
	if missing := cmd.ValidateRequiredFlags(); missing != nil { // cobra's own error has no type
		err = usageError{fmt.Errorf("%s: %w", cmd.CommandPath(), missing)}
	}
	switch {
	case errors.As(err, new(usageError)), errors.As(err, new(*rowquery.Mistake)):
		fmt.Fprintf(stderr, "watershed: %s; usage: %s (see --help)\n", oneLine(err), cmd.UseLine())
		return statusUsage
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		fmt.Fprintln(stderr, "watershed: interrupted")
		return statusInterrupted
	}
	fmt.Fprintf(stderr, "watershed: %s\n", oneLine(err))
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return statusUnknown
	case errors.Is(err, region.ErrRemoved):
		return statusRemoved
	}
	return statusFailure
}

// oneLine returns an error's text without line breaks.
func oneLine(err error) string {
	return strings.Join(strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' }), "; ")
}
