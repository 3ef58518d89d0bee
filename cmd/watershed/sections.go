package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// section is a heading in the help, and the names of the subcommands that are listed under it.
type section struct {
	title    string
	commands []string
}

var rootSections = []section{
	{"Getting started:", []string{"demo", "dev", "run", "produce", "consume"}},
	{"Jobs and UDFs:", []string{"job", "pipe", "processor"}},
	{"Queries and tables:", []string{"query", "sql", "watch", "table"}},
	{"Monitoring and troubleshooting:", []string{"topology", "source", "explain", "audit"}},
	{"Regions and failover:", []string{"region", "owner", "conflicts", "drill"}},
	{"Backup and recovery:", []string{"checkpoint", "savepoint", "shard"}},
	{"Deployment and security:", []string{"init", "node", "mirror", "controller", "upgrade", "cert", "token"}},
}

var jobSections = []section{
	{"Write a job:", []string{"init", "import", "validate"}},
	{"Run and inspect jobs:", []string{"apply", "list", "show", "pause", "resume", "delete", "defaults", "repair"}},
	{"Change a running job:", []string{"replay", "diff", "switch", "rescale"}},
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

// helpWidth is the width that the commands' descriptions are written for.
const helpWidth = 120

// wrapFlagHelp wraps the descriptions of flags, in the help of root and of all commands below it.
func wrapFlagHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", helpWidth)))
}
