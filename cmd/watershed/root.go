package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/aboutcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/accesscmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/checkpointcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/deploycmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/devcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/inspectcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/jobcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/mirrorcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/nodecmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/ownercmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/processorcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/querycmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/regioncmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/runcmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/tablecmd"
	"github.com/watershed-db/watershed/cmd/watershed/internal/commands/topiccmd"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region"
)

// newRoot returns the command with all its subcommands.
func newRoot() *cobra.Command {
	version := aboutcmd.Version(release)
	root := cli.Group(&cobra.Command{
		Use:     "watershed",
		Version: version, // for --version
		Short:   "An active-active, geo-replicated stream processor",
		Long: "Watershed is an active-active, geo-replicated stream processor. It runs SQL over Kafka topics in several regions. Each\n" +
			"region ingests events locally and keeps running during a network partition. Once they are reconnected, all regions\n" +
			"converge to identical results.",
		Example: "  watershed run --job job.yaml --input edits=edits.jsonl.gz\n" +
			"  watershed job apply job.yaml --endpoint 127.0.0.1:7401\n" +
			"  watershed query edits --endpoint 127.0.0.1:7401 --closed",
		PersistentPreRunE: func(*cobra.Command, []string) error { return cli.CheckEditionVariables() },
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return cli.Usage(fmt.Errorf("%s: %w", cmd.CommandPath(), err))
	})
	root.AddCommand(
		aboutcmd.NewVersion(release), aboutcmd.NewCompletion(), aboutcmd.NewMan(),
		accesscmd.NewCert(), accesscmd.NewToken(),
		checkpointcmd.New(), checkpointcmd.NewSavepoint(),
		deploycmd.NewInit(), deploycmd.NewController(), deploycmd.NewUpgrade(),
		devcmd.New(), devcmd.NewDemo(), devcmd.NewDrill(), devcmd.NewEmbeddedKafka(),
		inspectcmd.NewSource(), inspectcmd.NewExplain(), inspectcmd.NewAudit(),
		jobcmd.New(), jobcmd.NewPipe(),
		mirrorcmd.New(),
		nodecmd.New(version), nodecmd.NewShard(),
		ownercmd.New(), ownercmd.NewConflicts(),
		processorcmd.New(),
		querycmd.New(), querycmd.NewWatch(), querycmd.NewSQL(version),
		regioncmd.New(), regioncmd.NewTopology(),
		runcmd.New(),
		tablecmd.New(),
		topiccmd.NewProduce(), topiccmd.NewConsume(),
	)
	markDestroying(root)
	wrapFlagHelp(root)
	return cli.Arrange(root, rootSections)
}

// execute runs one command line and returns its exit status. It prints errors to stderr in one line.
func execute(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return cli.StatusOK
	}
	if missing := cmd.ValidateRequiredFlags(); missing != nil { // cobra's own error has no type
		err = cli.Usage(fmt.Errorf("%s: %w", cmd.CommandPath(), missing))
	}
	switch {
	case cli.IsUsage(err), errors.As(err, new(*rowquery.Mistake)):
		// Many such messages begin with the command's path, and the prefix has its first word already.
		what := strings.TrimPrefix(strings.TrimPrefix(cli.OneLine(err), "watershed: "), "watershed ")
		fmt.Fprintf(stderr, "watershed: %s; usage: %s (see --help)\n", what, cmd.UseLine())
		return cli.StatusUsage
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		fmt.Fprintln(stderr, "watershed: interrupted")
		return cli.StatusInterrupted
	}
	fmt.Fprintf(stderr, "watershed: %s\n", cli.OneLine(err))
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return cli.StatusUnknown
	case errors.Is(err, region.ErrRemoved):
		return cli.StatusRemoved
	}
	return cli.StatusFailure
}
