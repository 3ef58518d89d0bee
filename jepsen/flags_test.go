package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

func TestAWrongCommandLineIsUndecidedAndSaysWhatToDo(t *testing.T) {
	for args, want := range map[string]string{
		"--four 8h":                      "--help",
		"8h":                             `"8h" is no flag`,
		"--for 0":                        "above 0",
		"--jobs 501":                     "1 to 500",
		"--topology 2x2":                 "such as 2x3",
		"--workload shop":                "take one of windows",
		"--workload owned,owned":         "twice",
		"--nemesis flood":                "take one of kill",
		"--nemesis force --topology 3x1": "does not fit topology 3x1",
		"--servers redis":                "kafka, postgres, s3",
		"--record a.tar.zst":             "--record needs --schedule",
		"--simulate --from . --rate 9":   "the recordings decide it",
		"--schedule none.yaml":           "none.yaml",
		"--schedule none.yaml --seed 1":  "--seed does not go with --schedule",
	} {
		if status, err := run(t.Context(), strings.Fields(args), io.Discard, nil); status != undecided || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: status %d: %v, want %s", args, status, err, want)
		}
	}
}

func TestTheManualNamesEveryFlagPromiseWorkloadAndFault(t *testing.T) {
	var text []byte
	for _, name := range []string{"../docs/operations/partition-tests.md", "README.md"} {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, page...)
	}
	var names []string
	newFlags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	for _, p := range verdict.Promises {
		names = append(names, "| `"+p.Name+"` |")
	}
	for _, k := range workload.Kinds {
		names = append(names, "| `"+k.Name+"` |")
	}
	for _, k := range nemesis.Kinds {
		names = append(names, "`"+k.Name+"`")
	}
	for _, name := range names {
		if !strings.Contains(string(text), name) {
			t.Errorf("the pages lack %s", name)
		}
	}
	_, example, _ := strings.Cut(string(text), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	s, err := schedule.Parse([]byte(example))
	if err != nil || nemesis.Check(s) != nil || checkWorkloads(s.Workloads) != nil {
		t.Errorf("its schedule: %v, %v, %v", err, nemesis.Check(s), checkWorkloads(s.Workloads))
	}
}
