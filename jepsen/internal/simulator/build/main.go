// Command build builds the simulator, for `jepsen --simulate --watershed FILE` and for the scripts that play it many times.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/watershed-db/watershed/jepsen/internal/simulator"
)

func main() {
	var o simulator.Options
	flag.StringVar(&o.Output, "o", "simulator", "the `file` to write")
	flag.BoolVar(&o.SeededBugs, "seeded-bugs", false, "compile the seeded bugs in; WATERSHED_MUTANT switches one on")
	flag.StringVar(&o.Tests, "tests", "", "build the tests of this `package`, such as jepsen/e2e, to run in the simulation")
	flag.Parse()
	if err := simulator.Build(context.Background(), o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
