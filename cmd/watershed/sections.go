package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

var rootSections = []section{
	{"Getting started:", []string{"demo", "dev", "run", "produce", "consume"}},
	{"Jobs and UDFs:", []string{"job", "pipe", "processor"}},
	{"Queries and tables:", []string{"query", "sql", "watch", "table"}},
	{"Monitoring and troubleshooting:", []string{"topology", "source", "explain", "audit"}},
	{"Regions and failover:", []string{"region", "owner", "conflicts", "drill"}},
	{"Backup and recovery:", []string{"checkpoint", "savepoint", "shard"}},
	{"Deployment and security:", []string{"init", "node", "mirror", "controller", "upgrade", "cert", "token"}},
}

// helpWidth is the width that the commands' descriptions are written for.
const helpWidth = 120

// wrapFlagHelp wraps the descriptions of flags, in the help of root and of all commands below it.
func wrapFlagHelp(root *cobra.Command) {
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", helpWidth)))
}
