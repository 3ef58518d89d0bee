package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
)

// endpointVariable is the environment variable that replaces --endpoint. Commas separate several endpoints.
const endpointVariable = "WATERSHED_ENDPOINT"

// connection holds the flags of all commands that connect to a deployment.
type connection struct {
	endpoints []string
	timeout   time.Duration
	region    string          // of a command that reads several jobs
	options   []client.Option // of the command itself
	outputFlags
}

func (c *connection) flags(cmd *cobra.Command, timeout time.Duration, meaning string) {
	cmd.Flags().StringArrayVar(&c.endpoints, "endpoint", nil,
		"nodes' gRPC addresses as `HOST:PORT`, tried in turn; repeatable, or separated by commas (default $"+endpointVariable+"); "+
			"for TLS, $"+client.AccessVariable+" names a directory with ca.crt and a token or a certificate")
	cmd.Flags().DurationVar(&c.timeout, "timeout", timeout, meaning)
	c.outputFlags.flags(cmd)
}

// regionFlag adds the flag that a rowquery.Filter has too.
func (c *connection) regionFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.region, "region", "", rowquery.RegionUsage)
}

// tellOfRegions makes a client say whose rows it reads of a regional job, if nobody has told it.
func tellOfRegions(cmd *cobra.Command) client.Option {
	return client.WithRegionNotice(func(job, region string) {
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: warning: job %s is regional, and these are only the rows of %s; --region or %s chooses the region\n",
			output.Printable(job), output.Printable(region), client.RegionVariable)
	})
}

// addresses returns the endpoints from the flag, or else from the environment.
func (c *connection) addresses() []string {
	given := c.endpoints
	if len(given) == 0 {
		given = []string{os.Getenv(endpointVariable)}
	}
	return strings.FieldsFunc(strings.Join(given, ","), func(r rune) bool { return r == ',' || r == ' ' })
}

// with calls f with a client of the deployment. Errors keep the wording of the node that sent them.
func (c *connection) with(cmd *cobra.Command, f func(context.Context, *client.Client, output.Format) error) (err error) {
	format, err := c.format(cmd)
	if err != nil {
		return err
	}
	addresses := c.addresses()
	if len(addresses) == 0 {
		return usagef("%s needs --endpoint HOST:PORT or %s", cmd.CommandPath(), endpointVariable)
	}
	if c.timeout <= 0 {
		return usagef("--timeout %s: want more than 0", c.timeout)
	}
	options := append([]client.Option{client.WithPatience(c.timeout), tellOfRegions(cmd)}, c.options...)
	if c.region != "" {
		options = append(options, client.WithRegion(c.region))
	}
	if output.IsTerminal(cmd.ErrOrStderr()) {
		options = append(options, client.WithSlow(func() {
			fmt.Fprintf(cmd.ErrOrStderr(), "watershed: no answer from %s yet; trying for %s\n", listed(addresses), c.timeout)
		}))
	}
	cl, err := client.New(addresses, options...)
	if errors.Is(err, client.ErrEndpoint) {
		return usage(err)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cl.Close()) }()
	if err = requireConfirmation(cmd.Context(), cmd, cl); err == nil {
		err = f(cmd.Context(), cl, format)
	}
	if ended := cmd.Context().Err(); ended != nil && err != nil {
		return ended
	}
	return err
}

// calls makes cmd a command that calls a deployment through run, with within as the default of --timeout. A command without
// Args takes no arguments, and arguments are not completed as file names. Its PreRunE makes the checks that need no
// deployment.
func (c *connection) calls(cmd *cobra.Command, within time.Duration, run call) *cobra.Command {
	if cmd.Args == nil {
		cmd.Args = exactArgs(0)
	}
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.with(cmd, func(ctx context.Context, cl *client.Client, f output.Format) error { return run(ctx, cl, f, args) })
	}
	c.flags(cmd, within, "how long to try")
	return cmd
}

// calls is connection.calls for a command that does not look at the connection's flags itself.
func calls(cmd *cobra.Command, within time.Duration, run call) *cobra.Command {
	return new(connection).calls(cmd, within, run)
}

// call is what a command does with its client.
type call func(ctx context.Context, c *client.Client, f output.Format, args []string) error

// askWithin bounds a request to another region.
const askWithin = 3 * time.Second

// auditProgressEvery is how often a long call prints its progress.
const auditProgressEvery = 3 * time.Second
