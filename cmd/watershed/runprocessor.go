package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/processor/sheet"
	"github.com/watershed-db/watershed/region/config"
)

// otherConditions is the environment of the processor that is asked a second time, instead of remote.Usual.
var otherConditions = []string{"TZ=Asia/Kathmandu", "LC_ALL=C.UTF-8", "PYTHONHASHSEED=1"}

// processors are those of a run.
type processors struct {
	started     remote.Set
	bySignature map[string]processor.Functions // versions may stand side by side
}

// Call implements processor.Functions.
func (p *processors) Call(ctx context.Context, process *job.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	return p.bySignature[process.Signature()].Call(ctx, process, records)
}

// devProcessor returns what the nodes of a dev deployment are told of a processor that is named as for run. It gets the same environment.
func devProcessor(name string) (config.Processor, error) {
	cfg, err := processorConfig(name, remote.Usual, nil)
	if err == nil && cfg.Socket != "" {
		err = usagef("--processor %s: watershed dev starts its own processors; unix:PATH works only with watershed run", name)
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

// processorConfig returns how a processor is started that is named by its file, a command, or unix:PATH.
func processorConfig(name string, conditions []string, stderr io.Writer) (remote.Config, error) {
	if path, ok := strings.CutPrefix(name, "unix:"); ok {
		return remote.Config{Socket: path}, nil
	}
	words := []string{name}
	if _, err := os.Stat(name); err != nil { // a command with arguments
		words = strings.Fields(name)
	}
	if len(words) == 0 {
		return remote.Config{}, usagef("--processor is empty: want a file such as zones.py, a command, or unix:PATH")
	}
	cfg := remote.Config{Command: processorCommand(words)}
	cfg.Env = append(slices.DeleteFunc(os.Environ(), func(s string) bool {
		name, _, _ := strings.Cut(s, "=")
		return slices.ContainsFunc(conditions, func(c string) bool { return strings.HasPrefix(c, name+"=") })
	}), conditions...)
	if stderr != nil {
		cfg.Output = func(line string) { fmt.Fprintf(stderr, "%s: %s\n", words[len(words)-1], output.Printable(line)) }
	}
	return cfg, nil
}

// startProcessors starts the processors of a run, and checks that they have what the job calls.
func startProcessors(ctx context.Context, names []string, j *job.Job, once bool, stderr io.Writer) (_ *processors, err error) {
	p, unfit := &processors{bySignature: make(map[string]processor.Functions)}, make(map[*job.Process]error)
	defer func() {
		if err != nil {
			p.started.Close()
		}
	}()
	start := func(name string, conditions []string, stderr io.Writer) (*remote.Processor, error) {
		cfg, err := processorConfig(name, conditions, stderr)
		if err != nil {
			return nil, err
		}
		s := remote.Start(cfg)
		p.started = append(p.started, s)
		return s, nil
	}
	for _, name := range names {
		first, err := start(name, remote.Usual, stderr)
		if err != nil {
			return nil, err
		}
		second := first
		if !once && !strings.HasPrefix(name, "unix:") {
			if second, err = start(name, otherConditions, nil); err != nil {
				return nil, err
			}
		}
		d, err := first.Describe(ctx)
		if err != nil {
			return nil, err
		}
		var functions processor.Functions = first
		if !once {
			functions = remote.Twice{First: first, Second: second}
		}
		for _, in := range j.Sources() {
			if in.Process != nil && in.Process.Processor == d.Name && p.bySignature[in.Process.Signature()] == nil {
				if unfit[in.Process] = first.Check(ctx, in.Process); unfit[in.Process] == nil {
					p.bySignature[in.Process.Signature()] = functions
				}
			}
		}
	}
	for _, in := range j.Sources() {
		if in.Process != nil && p.bySignature[in.Process.Signature()] == nil {
			return nil, cmp.Or(unfit[in.Process], fmt.Errorf("the job calls the UDF %s on the UDF server %s, which was not started: give that server's program with --processor", in.Process.Call(), in.Process.Processor))
		}
	}
	return p, nil
}
