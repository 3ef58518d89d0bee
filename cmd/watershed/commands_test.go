package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	commandsPage = "../../docs/reference/commands.md"
	regenerate   = "go test ./cmd/watershed -run TestTheCommandsPageMatchesTheHelp -update"
	// generatedMark ends the part of the page that is written by hand.
	generatedMark = "<!-- The rest is generated from the help texts: " + regenerate + " -->\n"
)

func TestTheCommandsPageMatchesTheHelp(t *testing.T) {
	page, err := os.ReadFile(commandsPage)
	if err != nil {
		t.Fatal(err)
	}
	head, _, found := strings.Cut(string(page), generatedMark)
	if !found {
		t.Fatalf("%s lacks the line %s", commandsPage, generatedMark)
	}
	want := head + generatedMark + commandsReference(newRoot())
	switch {
	case *update:
		if err := os.WriteFile(commandsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(page) != want:
		t.Errorf("%s differs from the help texts; regenerate it: %s", commandsPage, regenerate)
	}
}

// commandsReference returns an index of the top-level commands, and a section for each command.
func commandsReference(root *cobra.Command) string {
	var index, sections strings.Builder
	index.WriteString("\n## All commands\n\n| command | what it does |\n|---|---|\n")
	var walk func(*cobra.Command)
	walk = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			if cmd.Hidden {
				continue
			}
			name := strings.TrimPrefix(cmd.CommandPath(), "watershed ")
			if parent == root {
				fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, name, inCell(cmd.Short))
			}
			fmt.Fprintf(&sections, "\n%s %s\n%s", strings.Repeat("#", 1+len(strings.Fields(name))), name, commandSection(cmd))
			walk(cmd)
		}
	}
	walk(root)
	return index.String() + sections.String()
}

func commandSection(cmd *cobra.Command) string {
	text := cmd.Long
	if text == "" {
		text = cmd.Short + "."
	}
	flags, common := flagsOf(cmd)
	if cmd.HasSubCommands() && len(flags)+len(common) == 0 { // only a group: its commands have the examples
		return "\n" + text + "\n"
	}
	section := fmt.Sprintf("\n`%s`\n\n%s\n", strings.TrimSuffix(cmd.UseLine(), " [flags]"), text)
	if len(flags) > 0 {
		section += "\n| flag | meaning |\n|---|---|\n" + strings.Join(flags, "")
	}
	if len(common) > 0 {
		section += "\n[Common flags](#common-flags): " + strings.Join(common, ", ") + ".\n"
	}
	return section + "\n```sh" + strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n") + "\n```\n"
}

// flagsOf returns a table row for each flag of a command, but only the names of those that the top of the page explains.
func flagsOf(cmd *cobra.Command) (rows, common []string) {
	model, _, _ := cmd.Root().Find([]string{"job", "validate"}) // it has all common flags, and no other
	add := func(f *pflag.Flag) {
		switch same := model.Flags().Lookup(f.Name); {
		case f.Hidden:
		case same == nil || same.Usage != f.Usage:
			rows = append(rows, flagRow(f))
		case f.Name == "timeout":
			common = append(common, "`--timeout` (default "+f.DefValue+")")
		default:
			common = append(common, "`--"+f.Name+"`")
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	return rows, common
}

// valueNames replaces the names of Go's types.
var valueNames = map[string]string{"string": "text", "stringArray": "text", "strings": "text,...", "int": "n", "uint32": "n", "ints": "n,...", "uints": "n,..."}

func flagRow(f *pflag.Flag) string {
	value, usage := pflag.UnquoteUsage(f)
	if value == "stringArray" && !strings.Contains(usage, "repeatable") {
		usage += "; repeatable"
	}
	if name, ok := valueNames[value]; ok {
		value = name
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return fmt.Sprintf("| `%s` | %s |\n", strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(value)), inCell(usage))
}

func inCell(text string) string { return strings.NewReplacer("|", `\|`, "\n", " ").Replace(text) }
