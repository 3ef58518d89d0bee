package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// destroys is the annotation of the commands that can't be undone.
const destroys = "destroys"

// AskFirst makes a command that can't be undone ask for confirmation once it is connected. In what, %s is its argument.
func AskFirst(cmd *cobra.Command, what string) {
	cmd.Annotations = map[string]string{destroys: what}
	cmd.Flags().Bool("yes", false, "skip the confirmation, which is asked only on a terminal and only with $"+client.AccessVariable)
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
	go func() { answered <- Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), deployment) }()
	select {
	case err := <-answered:
		return err
	case <-ctx.Done(): // Ctrl-C; the process ends, and the reading with it
		return ctx.Err()
	}
}

// errNotConfirmed says that the operator did not type the region's name.
var errNotConfirmed = errors.New("not confirmed: nothing was done, because the name that the prompt asks for was not entered")

// Confirm asks the operator to type the region's name.
func Confirm(in io.Reader, w io.Writer, to string) error {
	fmt.Fprintf(w, "Type %s to go on: ", to)
	line, err := bufio.NewReader(io.LimitReader(in, 1<<10)).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) || strings.TrimSpace(line) != to {
		return errNotConfirmed
	}
	return nil
}
