package jobcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
)

func TestWhatSeveralJobsShareIsPrintedOnce(t *testing.T) {
	var said strings.Builder
	cmd := new(cobra.Command)
	cmd.SetErr(&said)
	var results []applyResult
	for _, name := range []string{"a", "b"} {
		results = append(results, applyResult{named: named{Job: name}, Changed: true, Assumes: []string{"set x"}, Warnings: []string{"no topic"}})
	}
	warnOfResults(cmd, output.Table, results)
	if want := "watershed: note: a, b: set x\nwatershed: warning: a, b: no topic\n"; said.String() != want {
		t.Error(said.String())
	}
}
