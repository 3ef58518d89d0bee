package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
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

// usage marks err as wrong usage of the command line.
func usage(err error) error { return usageError{err} }

// isUsage reports whether err, or an error that it wraps, is wrong usage.
func isUsage(err error) bool { return errors.As(err, new(usageError)) }

// usagef is fmt.Errorf for wrong usage.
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

// someArgs is cobra.MinimumNArgs(1) with a usage error.
func someArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usagef("%s takes at least one file", cmd.CommandPath())
	}
	return nil
}

// require marks flags as required.
func require(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
}
