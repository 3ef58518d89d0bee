package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// destroying lists the commands that can't be undone, each with what it does; %s is its argument. `owner force` asks in its own way.
var destroying = map[string]string{
	"table drop":        "drops table %s with all its values, in every region",
	"job delete":        "deletes job %s with all its state, in every region",
	"pipe delete":       "deletes pipe %s, in every region",
	"savepoint delete":  "deletes savepoint %s",
	"node remove":       "removes node %s from its region",
	"region remove":     "removes region %s for good",
	"region resync":     "replaces what region %s holds by the other regions' state, without proof",
	"source seal":       "seals source %s in every region",
	"conflicts discard": "discards the acknowledged write %s",
}

// destroys is the annotation of those commands.
const destroys = "destroys"

// markDestroying makes the commands in destroying ask for confirmation.
func markDestroying(root *cobra.Command) {
	for path, what := range destroying {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("there is no command " + path)
		}
		cmd.Annotations = map[string]string{destroys: what}
		cmd.Flags().Bool("yes", false, "skip the confirmation, which is asked only on a terminal and only with $"+client.AccessVariable)
	}
}

// requireConfirmation makes a person confirm a destructive command by typing the deployment's name. Scripts, and users without an
// access folder, are not asked.
func requireConfirmation(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	what := cmd.Annotations[destroys]
	if what == "" || os.Getenv(client.AccessVariable) == "" {
		return nil
	}
	in, _ := cmd.InOrStdin().(io.Writer)
	if yes, _ := cmd.Flags().GetBool("yes"); yes || !output.IsTerminal(in) || !output.IsTerminal(cmd.ErrOrStderr()) {
		return nil
	}
	t, err := c.Topology(ctx)
	if err != nil {
		return err
	}
	deployment := output.Printable(t.GetDeployment())
	fmt.Fprintf(cmd.ErrOrStderr(), "This "+what+". The deployment is %s.\n", output.Printable(cmd.Flags().Arg(0)), deployment)
	answered := make(chan error, 1)
	go func() { answered <- confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), deployment) }()
	select {
	case err := <-answered:
		return err
	case <-ctx.Done(): // Ctrl-C; the process ends, and the reading with it
		return ctx.Err()
	}
}
