package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/watershed-db/watershed/cmd/watershed/internal/udf"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/processor/sheet"
)

// otherConditions is the environment of the processor that is asked a second time, instead of remote.Usual.
var otherConditions = []string{"TZ=Asia/Kathmandu", "LC_ALL=C.UTF-8", "PYTHONHASHSEED=1"}

// processors are those of a run.
type processors struct {
	started     remote.Set
	bySignature map[string]processor.Functions // versions may stand side by side
}

// Call implements processor.Functions.
func (p *processors) Call(ctx context.Context, process *plan.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	return p.bySignature[process.Signature()].Call(ctx, process, records)
}

// startProcessors starts the processors of a run, and checks that they have what the job calls.
func startProcessors(ctx context.Context, names []string, j *plan.Plan, once bool, stderr io.Writer) (_ *processors, err error) {
	p, unfit := &processors{bySignature: make(map[string]processor.Functions)}, make(map[*plan.Process]error)
	defer func() {
		if err != nil {
			p.started.Close()
		}
	}()
	start := func(name string, conditions []string, stderr io.Writer) (*remote.Processor, error) {
		cfg, err := udf.Config(name, conditions, stderr)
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
