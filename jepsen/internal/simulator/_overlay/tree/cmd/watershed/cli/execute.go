// Package cli is a copy of the command watershed that can be imported.
package cli

import (
	"context"
	"io"
)

type stdinKey struct{}

// Execute runs a command line, and returns its exit status.
func Execute(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return execute(context.WithValue(ctx, stdinKey{}, stdin), args, stdout, stderr)
}
