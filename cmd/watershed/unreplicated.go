package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// warnUnreplicated says in which regions a change of the catalog is not in effect yet. It does so in every output format. The
// command still succeeds, since a job must be manageable while a region is down.
func warnUnreplicated(cmd *cobra.Command, about string, missing []string) {
	if len(missing) > 0 {
		warn(cmd, about, []string{"the change is not yet replicated to " + strings.Join(missing, ", ") +
			", and takes effect there once the regions are connected"})
	}
}
