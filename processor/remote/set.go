package remote

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Set is the processors of a node. Several may have functions of one name in different versions.
type Set []*Processor

// Close ends all processors.
func (s Set) Close() {
	for _, p := range s {
		p.stop()
	}
	for _, p := range s {
		p.Close()
	}
}

// Call is Processor.Call on the first processor that has the function.
func (s Set) Call(ctx context.Context, process *plan.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	p, err := s.find(wantedFunction(process))
	if err != nil {
		return nil, err
	}
	return p.Call(ctx, process, records)
}

// Functions returns the builds of the functions that can be called now, by job.Process.Signature. It leaves out processors that don't start.
func (s Set) Functions() map[string]string {
	out := make(map[string]string)
	for _, p := range slices.Backward(s) { // the first one is asked
		p.mu.Lock()
		d, down := p.mu.described, p.mu.serving == 0 && p.mu.down != nil
		p.mu.Unlock()
		for _, f := range d.GetFunctions() {
			has := plan.Process{Processor: d.Name, Function: f.Name, Version: uint16(f.Version), Gives: columns(f.Gives)}
			for _, c := range columns(f.Takes) {
				has.Takes = append(has.Takes, plan.Taken{Column: c})
			}
			if !down {
				out[has.Signature()] = d.Build
			}
		}
	}
	return out
}

// columns converts a processor's fields to the form in which a job file declares them.
func columns(list []*processorv1.Field) (out []plan.Column) {
	types := map[sheet.Type]plan.Type{sheet.Text: plan.Text, sheet.Int: plan.Integer, sheet.Float: plan.Float, sheet.Bool: plan.Boolean}
	for _, f := range Fields(list) {
		out = append(out, plan.Column{Name: f.Name, Type: types[f.Type]})
	}
	return out
}

// startsWithin is how long Check waits for processors that are starting.
const startsWithin = 20 * time.Second

// Check returns why none of the processors has a job's function, or nil. It waits for those that have just been started.
func (s Set) Check(ctx context.Context, process *plan.Process) error {
	return s.check(ctx, wantedFunction(process))
}

func (s Set) check(ctx context.Context, w *wanted) error {
	ctx, cancel := context.WithTimeout(ctx, startsWithin)
	defer cancel()
	for _, p := range s {
		if _, err := s.find(w); err == nil {
			return nil
		}
		_, _ = p.Describe(ctx) // find says why it has nothing to tell
	}
	_, err := s.find(w)
	return err
}
