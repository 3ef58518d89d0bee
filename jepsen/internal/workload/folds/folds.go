// Package folds is the workload of two folds over one stream. The fold chain waits for all regions, so its rows in Kafka and in files
// must be a model's. The fold dice does not wait and answers at random, so its rows are judged by how they follow each other.
package folds

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	processor "github.com/watershed-db/watershed/processor/sdk/go"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{
	Name:       "folds",
	About:      "folds with timers: one against a model, and one that answers at random",
	NeedsKafka: true,
	Recordable: true,
	Functions:  []processor.Function{processor.Fold("chain", 1, chain), processor.Fold("dice", 1, dice)},
	New:        newWorkload,
}

const (
	// The shard formats that bring folds, and timers that keep a time in the past.
	foldsFormat, pastTimersFormat = 5, 7
	// users is the number of keys. Each is silent often enough for its timers to fire.
	users = 50
)

type workload struct {
	stage                        *stage.Stage
	in                           *stream.Stream
	chainRows, diceRows, invalid *stream.Topic
	chainFiles                   outlet.Outlet
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < foldsFormat {
		return nil, fmt.Errorf("folds need format %d: %w", foldsFormat, errors.ErrUnsupported)
	}
	files, err := outlet.Folder(s, outlet.Job{Name: "chain"}, outlet.JSONLines)
	return &workload{stage: s, chainFiles: files}, err
}

// source returns the sections that both jobs have.
func (w *workload) source() string {
	return w.in.Source("key: [u]", "takes: {id: text, v: int, unit: int}", fmt.Sprintf(`with: {unit: "%d"}`, w.in.Unit.Milliseconds())) +
		"retention: " + w.in.Span(stream.Forever) + "\n"
}

func (w *workload) chainFile() string {
	// No partition counts as idle, or the order of events would depend on timing.
	source := strings.Replace(w.source(), "idle_after: "+stream.IdleAfter.String(), "idle_after: 30d", 1)
	return fmt.Sprintf(`name: chain
%sfold: {call: %s.chain, version: 1, gives: {cause: text, events: int, hash: int}, forget_after: %s}
emit: {sinks: [%s, %s]}
side_outputs: {invalid: {topic: %s}}
`, source, stage.Processor, w.in.Span(chainMemory), outlet.OfTopic(w.chainRows).Entry, w.chainFiles.Entry, w.invalid.Name)
}

// diceFile has short steps, so that a fault nearly always meets rows that are sent and not yet recorded as sent.
func (w *workload) diceFile() string {
	return fmt.Sprintf(`name: dice
%sfold: {call: %s.dice, version: 1, gives: {cause: text, token: text, previous: text}, forget_after: %s, every: 200ms}
emit: {unreachable: {partial: 3s}, sinks: [%s]}
`, w.source(), stage.Processor, w.in.Span(stream.Forever), outlet.OfTopic(w.diceRows).Entry)
}

func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	// A stall gives dice events from before its watermark, and chain a backlog. Few seeds have one, since faults then meet fewer rows.
	options := stream.Options{Users: users, Stalls: s.Random("folds stall").IntN(4) == 0}
	w.in, err = stream.New(ctx, s, "folds-in", options)
	if err != nil {
		return err
	}
	for name, t := range map[string]**stream.Topic{"chain-rows": &w.chainRows, "dice-rows": &w.diceRows, "chain-invalid": &w.invalid} {
		if *t, err = stream.NewTopic(ctx, s, name, 2); err != nil {
			return err
		}
	}
	if err := stage.Apply(ctx, s, "chain", w.chainFile(), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
		return err
	}
	return stage.Apply(ctx, s, "dice", w.diceFile(), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

func (w *workload) Load(ctx context.Context) {
	var wg sync.WaitGroup
	for _, region := range w.stage.Schedule.Topology.Regions() {
		wg.Go(func() { w.in.Follow(ctx, "fold rows for events of "+region, region, w.await) })
	}
	w.in.Run(ctx)
	wg.Wait()
}

// await waits for an event's row from dice. Chain is promised no service while a partition stalls.
func (w *workload) await(_ stream.Record, e stream.Event) stream.Shown {
	cause := fmt.Appendf(nil, `"cause":%q`, e.ID)
	return w.diceRows.Holds(func(r stream.Record) bool { return bytes.Contains(r.Value, cause) })
}

func (w *workload) Check(ctx context.Context) {
	logs, ok := w.in.End(ctx)
	if !ok {
		return
	}
	s, unit := w.stage, w.in.Unit.Milliseconds()
	in := read(logs, int64(stream.OutOfOrderness*float64(unit)))
	m := newModel(in, unit, s.Formats[0] < pastTimersFormat)
	forgetful := s.Journal.Any(func(f journal.Fault) bool { return f.Forced || f.Forgot != nil })
	var wg sync.WaitGroup // a fold that is stuck costs one wait, and not four
	wg.Go(func() { w.settle(ctx, "chain", outlet.OfTopic(w.chainRows), m.checkRows) })
	wg.Go(func() { w.settle(ctx, "chain", w.chainFiles, m.checkRows) })
	wg.Go(func() {
		w.settle(ctx, "dice", outlet.OfTopic(w.diceRows), func(sink outlet.Contents) (int, error) { return checkDice(sink, in, forgetful) })
	})
	stream.Settle(ctx, s, verdict.Output, "the side output "+w.invalid.Name, func(ctx context.Context) (int, error) {
		if err := w.invalid.CatchUp(ctx); err != nil {
			return 0, err
		}
		return m.checkInvalid(w.invalid.Records(), in.invalid)
	})
	wg.Wait()
}

func (w *workload) settle(ctx context.Context, fold string, o outlet.Outlet, check func(outlet.Contents) (int, error)) {
	var sink outlet.Contents
	if stream.Settle(ctx, w.stage, verdict.Output, fmt.Sprintf("the rows of the fold %s in %s", fold, o.Kind), func(ctx context.Context) (_ int, err error) {
		if sink, err = o.Read(ctx); err != nil {
			return 0, err
		}
		return check(sink)
	}) {
		w.stage.Verdicts.Held(verdict.Functions, len(sink.Versions))
	}
}
