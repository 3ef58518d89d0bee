package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Group makes cmd a command that only has subcommands: alone it prints its help, and an unknown subcommand is wrong usage.
func Group(cmd *cobra.Command, subs ...*cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.SuggestionsMinimumDistance = 2
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		hint := ""
		if s := cmd.SuggestionsFor(args[0]); len(s) > 0 {
			hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(s, " or "))
		}
		if cmd.HasParent() {
			hint = " of " + cmd.CommandPath() + hint
		}
		return Usagef("unknown command %q%s", args[0], hint)
	}
	cmd.AddCommand(subs...)
	return cmd
}

// Section is a heading in the help, and the names of the subcommands that are listed under it.
type Section struct {
	Title    string
	Commands []string
}

// Arrange groups the subcommands of parent in its help. Cobra lists those that no section names under "Additional Commands".
func Arrange(parent *cobra.Command, sections []Section) *cobra.Command {
	for _, s := range sections {
		parent.AddGroup(&cobra.Group{ID: s.Title, Title: s.Title})
		for _, cmd := range parent.Commands() {
			if slices.Contains(s.Commands, cmd.Name()) {
				cmd.GroupID = s.Title
			}
		}
	}
	return parent
}
