package querycmd

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/jobfile"
	"github.com/watershed-db/watershed/cmd/watershed/internal/sqlshell"
	"github.com/watershed-db/watershed/processor/output"
	sqlquery "github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/remote"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewSQL returns `watershed sql`.
func NewSQL(version string) *cobra.Command {
	var o cli.Connection
	var explain string
	var in jobfile.Flags
	cmd := &cobra.Command{
		Use:   "sql [STATEMENTS]",
		Short: "Query jobs and tables with SQL, or print the job file that a SQL job compiles to",
		Long: "Run SELECT statements over jobs and tables, and print their rows. Without an argument the command is a prompt, which\n" +
			"keeps its history in ~/" + sqlshell.HistoryFile + ". If standard input is not a terminal, statements are read from there, up to\n" +
			"the first that fails. \\dt lists jobs and tables, and \\d NAME shows the columns of one.\n\n" +
			"With --explain, print the job file that a SQL job compiles to, and its logical plan. That needs no deployment.",
		Example: "  watershed sql \"SELECT country, sum(revenue) FROM revenue GROUP BY 1\" --endpoint 127.0.0.1:7401\n" +
			"  watershed sql --endpoint 127.0.0.1:7401\n" +
			"  watershed sql --explain revenue.sql",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case explain != "" && len(args) == 0:
				return explainSQL(cmd, explain, in)
			case explain != "" || len(args) > 1:
				return cli.Usagef("%s takes --explain FILE, or statements as one argument in quotes", cmd.CommandPath())
			case len(args) == 1 && sqljob.IsSQL(args[0]) && !strings.Contains(args[0], " "):
				return cli.Usagef("%s is not a SQL statement: `watershed job apply` starts a job, --explain prints its job file, and `< FILE` runs queries", args[0])
			}
			return readInSQL(cmd, &o, version, args)
		},
	}
	cmd.Flags().StringVar(&explain, "explain", "", "print the job file that a `FILE.sql` compiles to")
	if err := cmd.MarkFlagFilename("explain", "sql"); err != nil {
		panic(err)
	}
	in.AddFlags(cmd)
	o.AddRegionFlag(cmd)
	o.CSV = true
	o.AddFlags(cmd, 10*time.Second, "how long to keep trying to reach a node, for each statement")
	return cmd
}

func explainSQL(cmd *cobra.Command, name string, in jobfile.Flags) error {
	if info, err := os.Stat(name); !sqljob.IsSQL(name) && (err != nil || !info.IsDir()) {
		return cli.Usagef("--explain %s: want a file whose name ends in .sql, or a directory", name)
	}
	files, err := jobfile.Open(in, name)
	if err != nil {
		return err
	}
	var documents [][]byte
	for _, f := range files {
		if _, err := f.Plan(); err != nil {
			return err
		}
		cli.Warn(cmd, f.Name, f.Warnings)
		document := slices.Clip(f.Translation())
		for _, line := range f.LogicalPlan() {
			document = append(document, line+"\n"...)
		}
		documents = append(documents, document)
	}
	_, err = cmd.OutOrStdout().Write(bytes.Join(documents, []byte("---\n")))
	return err
}

func readInSQL(cmd *cobra.Command, o *cli.Connection, version string, args []string) error {
	// The engine takes one connection, and the client has none to show. So the client makes a call, which finds a node as it does for
	// any command, and the statement goes where that call went.
	var answered *grpc.ClientConn
	note := func(ctx context.Context, method string, in, out any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if method == watershedv1.TableService_List_FullMethodName {
			answered = cc
		}
		return call(ctx, method, in, out, cc, opts...)
	}
	// A regional job may be read elsewhere, where the client's scan of it went.
	var scanned *grpc.ClientConn
	noteScan := func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		scanned = cc
		return open(ctx, d, cc, method, opts...)
	}
	o.Options = append(o.Options, client.WithDialOptions(grpc.WithChainUnaryInterceptor(note), grpc.WithChainStreamInterceptor(noteScan)))
	return o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
		shell := sqlshell.Shell{Format: f, Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr(), Version: version}
		locate := func(ctx context.Context, probe *watershedv1.Selection) (grpc.ClientConnInterface, string, error) {
			scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: probe})
			if err != nil {
				return nil, "", err
			}
			scan.Close()
			return scanned, o.Region(), nil
		}
		shell.Connect = func(ctx context.Context) (sqlquery.Source, error) {
			_, err := c.ListTables(ctx)
			if err == nil {
				who, _ := watershedv1.NewOverviewServiceClient(answered).Caller(ctx, &watershedv1.CallerRequest{}) // only the prompt shows it
				shell.User = who.GetName()
			}
			return remote.NewLocating(answered, locate), err
		}
		if len(args) == 1 {
			return shell.Script(ctx, strings.NewReader(args[0]))
		}
		if file, ok := cmd.InOrStdin().(*os.File); ok && output.IsTerminal(file) {
			return shell.Prompt(ctx, file)
		}
		return shell.Script(ctx, cmd.InOrStdin())
	})
}
