package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

// destroying lists the commands that can't be undone, each with what it does; %s is its argument. `owner force` asks in its own way.
var destroying = map[string]string{
	"table drop":        "drops table %s with all its values, in every region",
	"job delete":        "deletes job %s with all its state, in every region",
	"pipe delete":       "deletes pipe %s, in every region",
	"savepoint delete":  "deletes savepoint %s",
	"node remove":       "removes node %s from its region",
	"region remove":     "removes region %s for good",
	"region resync":     "replaces what region %s holds by the other regions' state, without proof",
	"source seal":       "seals source %s in every region",
	"conflicts discard": "discards the acknowledged write %s",
}

// markDestroying makes the commands in destroying ask for confirmation.
func markDestroying(root *cobra.Command) {
	for path, what := range destroying {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("there is no command " + path)
		}
		cli.AskFirst(cmd, what)
	}
}
