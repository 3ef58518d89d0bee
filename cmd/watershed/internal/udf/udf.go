// Package udf turns the program that a command line names, such as zones.py, into the configuration of a UDF server.
package udf

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/region/base/config"
)

// Command returns what starts a processor that is named by its file, or by a command. A jar stays as it is, since its flags
// depend on the node: see remote.Program.
func Command(args []string) []string {
	if len(args) == 1 {
		switch filepath.Ext(args[0]) {
		case ".py":
			return []string{"python3", "-m", "watershed_processor", args[0]}
		case ".js", ".mjs", ".cjs":
			return []string{"node", args[0]}
		}
	}
	return args
}

// Config returns how a processor is started that is named by its file, a command, or unix:PATH.
func Config(name string, conditions []string, stderr io.Writer) (remote.Config, error) {
	if path, ok := strings.CutPrefix(name, "unix:"); ok {
		return remote.Config{Socket: path}, nil
	}
	words := []string{name}
	if _, err := os.Stat(name); err != nil { // a command with arguments
		words = strings.Fields(name)
	}
	if len(words) == 0 {
		return remote.Config{}, cli.Usagef("--processor is empty: want a file such as zones.py, a command, or unix:PATH")
	}
	cfg := remote.Config{Command: Command(words)}
	cfg.Env = append(slices.DeleteFunc(os.Environ(), func(s string) bool {
		name, _, _ := strings.Cut(s, "=")
		return slices.ContainsFunc(conditions, func(c string) bool { return strings.HasPrefix(c, name+"=") })
	}), conditions...)
	if stderr != nil {
		cfg.Output = func(line string) { fmt.Fprintf(stderr, "%s: %s\n", words[len(words)-1], output.Printable(line)) }
	}
	return cfg, nil
}

// ForNode returns what the nodes of a dev deployment are told of a processor that is named as for run. It gets the same environment.
func ForNode(name string) (config.Processor, error) {
	cfg, err := Config(name, remote.Usual, nil)
	if err == nil && cfg.Socket != "" {
		err = cli.Usagef("--processor %s: watershed dev starts its own processors; unix:PATH works only with watershed run", name)
	}
	if err != nil {
		return config.Processor{}, err
	}
	var names []string // the nodes inherit the values, so no secret is written to their files
	for _, variable := range cfg.Env {
		if name, _, _ := strings.Cut(variable, "="); name != "" && !slices.Contains(remote.Usual, variable) {
			names = append(names, name)
		}
	}
	folder, err := os.Getwd()
	return config.Processor{Command: cfg.Command, Folder: folder, PassEnv: names}, err
}
