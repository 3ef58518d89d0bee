package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

// A wrong file is refused with all its problems before anything starts.
func TestAWrongDrillIsRefusedBeforeAnythingStarts(t *testing.T) {
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "d.yaml")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	good := file("name: x\nsteps: [{wait: 1s}]\n")
	for _, c := range []struct {
		args []string
		want []string
	}{
		{[]string{file("name: X\nsteps: [{wait: soon}]\n")}, []string{"d.yaml:1:7: ", "d.yaml:2:16: "}},
		{[]string{file("name: x\nsteps: [{kill: mars}]\n")}, []string{`d.yaml:2:9: kill mars: there is no node or region "mars"`}},
		{[]string{file("name: x\nsteps: [{wait: 1s}]\ndeployment: {nodes: 2}\n")}, []string{"2 nodes per region; want 1, 3 or 5"}},
		{[]string{"missing.yaml"}, []string{"missing.yaml"}},
		{[]string{good, "--data", "x", "--endpoint", "a:1"}, []string{"--endpoint and --data"}},
		{[]string{good, "--endpoint", "a"}, []string{"not HOST:PORT"}},
	} {
		out, stderr, status := watershed(t, append([]string{"drill", "run"}, c.args...)...)
		if status != cli.StatusUsage || len(out) > 0 {
			t.Errorf("%q: status %d, %s%s", c.args, status, out, stderr)
		}
		for _, want := range c.want {
			if !strings.Contains(stderr, want) {
				t.Errorf("%q: %s, want %s", c.args, stderr, want)
			}
		}
	}
}
