package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// warnUnreplicated says that a change of the catalog is not durable, if some regions lack it. It does so in every output format. The
// command still succeeds, since a job must be manageable while a region is down.
func warnUnreplicated(cmd *cobra.Command, about string, missing []string) {
	if len(missing) > 0 {
		warn(cmd, about, []string{"the change is not yet replicated to " + strings.Join(missing, ", ") +
			", and may be undone if a region without it takes over the catalog. Check it once the regions are connected"})
	}
}
