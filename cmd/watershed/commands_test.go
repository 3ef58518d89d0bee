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

// commandsReference returns an index of the commands, and a section for each.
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
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), inCell(cmd.Short))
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
	flags := flagRows(cmd)
	if cmd.HasSubCommands() && len(flags) == 0 { // only a group: its commands have the examples
		return "\n" + text + "\n"
	}
	section := fmt.Sprintf("\n`%s`\n\n%s\n", strings.TrimSuffix(cmd.UseLine(), " [flags]"), text)
	if len(flags) > 0 {
		section += "\n| flag | meaning |\n|---|---|\n" + strings.Join(flags, "")
	}
	return section + "\n```sh" + strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n") + "\n```\n"
}

// flagRows returns a table row for each flag. The flags that the top of the page explains share one.
func flagRows(cmd *cobra.Command) (rows []string) {
	common := new(cobra.Command)
	new(connection).flags(common, 0, "")
	var shared []string
	add := func(f *pflag.Flag) {
		switch same := common.Flags().Lookup(f.Name); {
		case f.Hidden:
		case same != nil && same.Usage == f.Usage:
			shared = append(shared, "`--"+f.Name+"`")
		default:
			rows = append(rows, flagRow(f))
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	if len(shared) > 0 {
		rows = append(rows, fmt.Sprintf("| %s | [as for all commands](#common-flags) |\n", strings.Join(shared, ", ")))
	}
	return rows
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
