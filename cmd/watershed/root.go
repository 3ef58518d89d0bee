package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region"
)

// newRoot returns the command with all its subcommands.
func newRoot() *cobra.Command {
	version := versionOf(release)
	root := group(&cobra.Command{
		Use:     "watershed",
		Version: version, // for --version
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
		return usage(fmt.Errorf("%s: %w", cmd.CommandPath(), err))
	})
	root.AddCommand(newRun(), newJob(), newPipe(), newExplain(), newAudit(), newTable(), newProcessor(), newQuery(), newSQL(version), newWatch(), newSource(), newTopology(), newOwner(), newRegion(), newConflicts(), newDrill(), newShard(), newCheckpoint(), newSavepoint(), newUpgrade(),
		newVersion(release), newCompletion(), newMan())
	root.AddCommand(newInit(), newNode(version), newMirror(), newController(), newDev(), newDemo(), newProduce(), newConsume(), newEmbeddedKafka())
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
		err = usage(fmt.Errorf("%s: %w", cmd.CommandPath(), missing))
	}
	switch {
	case isUsage(err), errors.As(err, new(*rowquery.Mistake)):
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
