package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// Exit statuses.
const (
	StatusOK          = 0
	StatusFailure     = 1 // one line on standard error explains it
	StatusUsage       = 2 // wrong usage
	StatusUnknown     = 3 // of a write or a change of the catalog: it may or may not have been applied
	StatusRemoved     = 4 // of a node: it was removed from its region, so starting it again is of no use
	StatusInterrupted = 130
)

// usageError says that the command line was used wrongly.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }

func (e usageError) Unwrap() error { return e.err }

// Usage marks err as wrong usage of the command line.
func Usage(err error) error { return usageError{err} }

// IsUsage reports whether err, or an error that it wraps, is wrong usage.
func IsUsage(err error) bool { return errors.As(err, new(usageError)) }

// Usagef is fmt.Errorf for wrong usage.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// ExactArgs is cobra.ExactArgs with a usage error.
func ExactArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return Usagef("%s takes %d %s, not %d", cmd.CommandPath(), n, Plural(n, "argument"), len(args))
		}
		return nil
	}
}

// SomeArgs is cobra.MinimumNArgs(1) with a usage error.
func SomeArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return Usagef("%s takes at least one file", cmd.CommandPath())
	}
	return nil
}

// RequireFlags marks flags as required.
func RequireFlags(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
}
