// Command watershed-iceberg commits the files of a files sink or of an archive to an Iceberg table. It is a module of its own, so that
// nodes need not carry Iceberg's library.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"
)

// release is the name of a released build, such as v1.2.0: deploy/release.sh sets it.
var release string

func main() {
	signal.Ignore(syscall.SIGPIPE) // a log that nobody reads is no reason to end
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := execute(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// failure is the error of a command that was given correctly.
type failure struct{ error }

// failed marks an error, if there is one, as a failure.
func failed(err error) error {
	if err == nil {
		return nil
	}
	return failure{err}
}

// execute runs a command line. It returns 1 if the command fails, and 2 if the line is wrong.
func execute(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := &cobra.Command{
		Use:     "watershed-iceberg",
		Short:   "Commit the files of Watershed's files sink or archive to an Iceberg table",
		Version: version(), SilenceErrors: true, SilenceUsage: true,
	}
	root.AddCommand(newCommit(), newView())
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	fmt.Fprintln(stderr, "watershed-iceberg:", err)
	if errors.As(err, new(failure)) {
		return 1
	}
	fmt.Fprintf(stderr, "See %s --help.\n", cmd.CommandPath())
	return 2
}

func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return cmp.Or(release, info.Main.Version, "unknown")
	}
	return cmp.Or(release, "unknown")
}
