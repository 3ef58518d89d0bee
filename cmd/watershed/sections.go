package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

var rootSections = []cli.Section{
	{Title: "Getting started:", Commands: []string{"demo", "dev", "run", "produce", "consume"}},
	{Title: "Jobs and UDFs:", Commands: []string{"job", "pipe", "processor"}},
	{Title: "Queries and tables:", Commands: []string{"query", "sql", "watch", "table"}},
	{Title: "Monitoring and troubleshooting:", Commands: []string{"topology", "source", "explain", "audit"}},
	{Title: "Regions and failover:", Commands: []string{"region", "owner", "conflicts", "drill"}},
	{Title: "Backup and recovery:", Commands: []string{"checkpoint", "savepoint", "shard"}},
	{Title: "Deployment and security:", Commands: []string{"init", "node", "mirror", "controller", "upgrade", "cert", "token"}},
}

// helpWidth is the width that the commands' descriptions are written for.
const helpWidth = 120

// wrapFlagHelp wraps the descriptions of flags, in the help of root and of all commands below it.
func wrapFlagHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", helpWidth)))
}
