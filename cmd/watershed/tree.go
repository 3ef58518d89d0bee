package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// group makes cmd a command that only has subcommands: alone it prints its help, and an unknown subcommand is wrong usage.
func group(cmd *cobra.Command, subs ...*cobra.Command) *cobra.Command {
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
		return usagef("unknown command %q%s", args[0], hint)
	}
	cmd.AddCommand(subs...)
	return cmd
}

// section is a heading in the help, and the names of the subcommands that are listed under it.
type section struct {
	title    string
	commands []string
}

// arrange groups the subcommands of parent in its help. Cobra lists those that no section names under "Additional Commands".
func arrange(parent *cobra.Command, sections []section) *cobra.Command {
	for _, s := range sections {
		parent.AddGroup(&cobra.Group{ID: s.title, Title: s.title})
		for _, cmd := range parent.Commands() {
			if slices.Contains(s.commands, cmd.Name()) {
				cmd.GroupID = s.title
			}
		}
	}
	return parent
}
