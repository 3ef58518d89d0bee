// Package conformance tests a processor by calling it as nodes do, including rare cases: nulls, the largest numbers, empty
// batches, other versions, broken streams. It shows authors how their functions handle these, and shows that each SDK keeps
// the contract.
package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Name is the name of a processor with the functions that exact describes, whose answers are known.
const Name = "conformance"

// patience bounds how long a processor may take to start, to answer one batch, and to end.
const patience = time.Minute

// Result is the outcome of one check.
type Result struct {
	Function string // empty if the check is of the whole processor
	Check    string
	Note     string // what the author may want to know
	Err      error
}

// Run starts a processor by its command and checks it. It reports each result as it comes, and fails if one has an error,
// or the processor does not start.
func Run(ctx context.Context, command []string, tell func(Result)) error {
	t := &trial{command: command}
	defer t.stop()
	failed := 0
	check := func(function, name string, run func(context.Context) (string, error)) {
		ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("the UDF server did not respond for %v", patience))
		defer cancel()
		note, err := run(ctx)
		if err != nil {
			failed++
			err = t.explain(ctx, err)
		}
		tell(Result{function, name, note, err})
	}
	check("", "it describes its functions", t.describe)
	if failed > 0 {
		return errors.New("the UDF server does not list its functions, so no other check can run")
	}
	for _, f := range t.described.Functions {
		for _, c := range checks {
			check(f.Name, c.name, func(ctx context.Context) (string, error) { return c.run(ctx, t, f) })
		}
	}
	for _, f := range t.described.Folds {
		for _, c := range foldChecks {
			check(f.Name, c.name, func(ctx context.Context) (string, error) { return c.run(ctx, t, f) })
		}
	}
	if t.described.Name == Name {
		t.exactFolds(check)
		for _, c := range exact {
			check(c.function, c.name, func(ctx context.Context) (string, error) { return "", c.run(ctx, t) })
		}
	}
	check("", "it ends with its standard input", t.endOfInput)
	if failed > 0 {
		return fmt.Errorf("%d checks failed", failed)
	}
	return nil
}

// trial is a processor under test: a process, restarted whenever a check kills it.
type trial struct {
	command   []string
	process   *process
	described *processorv1.DescribeResponse
}

// running returns the process, or starts the next one.
func (t *trial) running(ctx context.Context) (*process, error) {
	if t.process != nil && !t.process.over() {
		return t.process, nil
	}
	t.stop()
	p, err := start(t.command)
	if err != nil {
		return nil, err
	}
	t.process = p
	t.described, err = p.describe(ctx)
	return p, err
}

func (t *trial) stop() {
	if t.process != nil {
		t.process.kill()
		t.process = nil
	}
}

// explain adds to an error why the context ended, how the process exited, and what it printed last.
func (t *trial) explain(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = fmt.Errorf("%w: %w", cause, err)
	}
	if t.process != nil && t.process.over() {
		err = fmt.Errorf("%w; the UDF server's process has ended (%v) after printing:\n%s", err, t.process.cmd.ProcessState, t.process.printed())
	}
	return err
}

func (t *trial) describe(ctx context.Context) (string, error) {
	if _, err := t.running(ctx); err != nil {
		return "", err
	}
	d := t.described
	all := slices.Concat(d.Functions, d.Folds)
	if d.Name == "" || len(all) == 0 {
		return "", fmt.Errorf("the UDF server reports the name %q and %d functions; want a name and at least one function", d.Name, len(all))
	}
	seen := make(map[string]bool)
	for _, f := range all {
		switch {
		case f.Name == "" || seen[f.Name]:
			return "", fmt.Errorf("the UDF server lists a function with an empty or duplicate name: %q", f.Name)
		case f.Version == 0 || f.Version > 65535:
			return "", fmt.Errorf("function %s has version %d; want 1 to 65535", f.Name, f.Version)
		case len(f.Takes) == 0 || len(f.Gives) == 0:
			return "", fmt.Errorf("function %s has %d input fields and %d output fields; want at least one of each", f.Name, len(f.Takes), len(f.Gives))
		}
		seen[f.Name] = true
		for _, field := range append(f.Takes[:len(f.Takes):len(f.Takes)], f.Gives...) {
			if _, known := types[field.Type]; !known || field.Name == "" {
				return "", fmt.Errorf("function %s declares the field %q of type %v; every field needs a non-empty name, and the type TYPE_TEXT, TYPE_INT, TYPE_FLOAT, TYPE_BOOL or TYPE_BYTES", f.Name, field.Name, field.Type)
			}
		}
	}
	return fmt.Sprintf("%s has %s; %s", d.Name, strings.Join(lists.SortedKeys(seen), ", "), d.Sdk), nil
}

func (t *trial) endOfInput(ctx context.Context) (string, error) {
	p, err := t.running(ctx)
	if err != nil {
		return "", err
	}
	p.input.Close()
	if clock.Await(ctx, p.ended) != nil {
		return "", errors.New("the UDF server keeps running after its standard input is closed; it must exit when the node that started it is gone")
	}
	return "", nil
}
