package cli

import (
	"cmp"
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

// EndpointVariable is the environment variable that replaces --endpoint. Commas separate several endpoints.
const EndpointVariable = "WATERSHED_ENDPOINT"

// Connection holds the flags of all commands that connect to a deployment.
type Connection struct {
	Endpoints []string
	Timeout   time.Duration
	region    string          // of a command that reads several jobs
	Options   []client.Option // of the command itself
	OutputFlags
}

// AddFlags adds --endpoint, --output, and --timeout with its default and its help.
func (c *Connection) AddFlags(cmd *cobra.Command, timeout time.Duration, meaning string) {
	cmd.Flags().StringArrayVar(&c.Endpoints, "endpoint", nil,
		"nodes' gRPC addresses as `HOST:PORT`, tried in turn; repeatable, or separated by commas (default $"+EndpointVariable+"); "+
			"for TLS, $"+client.AccessVariable+" names a directory with ca.crt and a token or a certificate")
	cmd.Flags().DurationVar(&c.Timeout, "timeout", timeout, meaning)
	c.OutputFlags.AddFlags(cmd)
}

// AddRegionFlag adds the flag that a rowquery.Filter has too.
func (c *Connection) AddRegionFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.region, "region", "", rowquery.RegionUsage)
}

// Region returns the region that the flag names, or else the environment.
func (c *Connection) Region() string { return cmp.Or(c.region, os.Getenv(client.RegionVariable)) }

// Addresses returns the endpoints from the flag, or else from the environment.
func (c *Connection) Addresses() []string {
	given := c.Endpoints
	if len(given) == 0 {
		given = []string{os.Getenv(EndpointVariable)}
	}
	return strings.FieldsFunc(strings.Join(given, ","), func(r rune) bool { return r == ',' || r == ' ' })
}

// With calls f with a client of the deployment. Errors keep the wording of the node that sent them.
func (c *Connection) With(cmd *cobra.Command, f func(context.Context, *client.Client, output.Format) error) (err error) {
	format, err := c.Format(cmd)
	if err != nil {
		return err
	}
	addresses := c.Addresses()
	if len(addresses) == 0 {
		return Usagef("%s needs --endpoint HOST:PORT or %s", cmd.CommandPath(), EndpointVariable)
	}
	if c.Timeout <= 0 {
		return Usagef("--timeout %s: want more than 0", c.Timeout)
	}
	options := append([]client.Option{client.WithPatience(c.Timeout)}, c.Options...)
	if c.region != "" {
		options = append(options, client.WithRegion(c.region))
	}
	if output.IsTerminal(cmd.ErrOrStderr()) {
		options = append(options, client.WithSlow(func() {
			fmt.Fprintf(cmd.ErrOrStderr(), "watershed: no answer from %s yet; trying for %s\n", Listed(addresses), c.Timeout)
		}))
	}
	cl, err := client.New(addresses, options...)
	if errors.Is(err, client.ErrEndpoint) {
		return Usage(err)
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

// Calls makes cmd a command that calls a deployment through run, with within as the default of --timeout. A command without
// Args takes no arguments, and arguments are not completed as file names. Its PreRunE makes the checks that need no
// deployment.
func (c *Connection) Calls(cmd *cobra.Command, within time.Duration, run Call) *cobra.Command {
	if cmd.Args == nil {
		cmd.Args = ExactArgs(0)
	}
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.With(cmd, func(ctx context.Context, cl *client.Client, f output.Format) error { return run(ctx, cl, f, args) })
	}
	c.AddFlags(cmd, within, "how long to try")
	return cmd
}

// Calls is Connection.Calls for a command that does not look at the connection's flags itself.
func Calls(cmd *cobra.Command, within time.Duration, run Call) *cobra.Command {
	return new(Connection).Calls(cmd, within, run)
}

// Call is what a command does with its client.
type Call func(ctx context.Context, c *client.Client, f output.Format, args []string) error

// AskWithin bounds a request to another region.
const AskWithin = 3 * time.Second

// ProgressEvery is how often a long call prints its progress.
const ProgressEvery = 3 * time.Second
