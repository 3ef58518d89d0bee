// Package functions is the workload of a windowed job that calls a function for each record. On some seeds one record ends the
// function's program each time. The job's rows must be the oracle's, and its invalid records must be set aside once.
package functions

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	processor "github.com/watershed-db/watershed/processor/sdk/go"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{
	Name:       "functions",
	About:      "a job whose function splits, filters or refuses records, or crashes on one",
	NeedsKafka: true,
	Functions:  []processor.Function{processor.FlatMap("split", 1, splitOrExit)},
	New:        newWorkload,
}

const (
	job = "split"

	// The shard formats that bring functions, and the skipping of a record that ends its program.
	functionsFormat, verdictsFormat = 4, 5
)

type workload struct {
	stage   *stage.Stage
	poison  string // the ID of the record that ends the program; "" for none
	in      *stream.Stream
	invalid *stream.Topic
	clients map[string]*client.Client // by region
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < functionsFormat {
		return nil, fmt.Errorf("functions need format %d: %w", functionsFormat, errors.ErrUnsupported)
	}
	w := &workload{stage: s, clients: map[string]*client.Client{}}
	if r, regions := s.Random("poison"), s.Schedule.Topology.Regions(); s.Formats[0] >= verdictsFormat && r.IntN(3) == 0 {
		// It comes within the first ten seconds.
		w.poison = fmt.Sprintf("%s-%d", regions[r.IntN(len(regions))], 1+r.IntN(10*max(s.Schedule.Size.Rate, 1)))
	}
	return w, nil
}

// file returns the job, with further lines of its source.
func file(in *stream.Stream, members ...string) string {
	return "name: " + job + "\n" + in.Source(append(members, "key: [part]", "aggregates: {n: count(), s: sum(w)}")...) +
		fmt.Sprintf("window: {tumbling: %s}\nallowed_lateness: %s\nretention: %s\nside_outputs: {invalid: {topic: %s-invalid}}\n",
			in.Span(2), in.Span(4), in.Span(stream.Forever), job)
}

func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.in, err = stream.New(ctx, s, job+"-in", stream.Options{})
	if err != nil {
		return err
	}
	w.invalid, err = stream.NewTopic(ctx, s, job+"-invalid", 1)
	if err != nil {
		return err
	}
	for _, r := range s.Cluster.DataRegions() {
		w.clients[r.Name], err = s.Client(r.Nodes)
		if err != nil {
			return err
		}
	}
	process := fmt.Sprintf(`process: {call: %s.split, version: 1, takes: {id: text, k: text, v: int, poison: text}, with: {poison: "'%s'"}, `+
		`gives: {part: text, w: int}}`, stage.Processor, w.poison)
	return stage.Apply(ctx, s, job, file(w.in, process), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

func (w *workload) Load(ctx context.Context) {
	var wg sync.WaitGroup
	for region, c := range w.clients {
		wg.Go(func() {
			w.in.Follow(ctx, "function results in "+region, region, func(r stream.Record, _ stream.Event) stream.Shown {
				return w.in.ReadBy(c, job, r)
			})
		})
	}
	w.in.Run(ctx)
	wg.Wait()
}

func (w *workload) Check(ctx context.Context) {
	logs, ok := w.in.End(ctx)
	if !ok {
		return
	}
	want, err := expect(file(w.in), logs, w.poison)
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Functions, fmt.Sprintf("the oracle has no rows for %s: %v", job, err))
		return
	}
	if stream.SettleRows(ctx, w.stage, job, logs, want.rows) && w.invalid.SettleCopies(ctx, want.invalid) {
		w.stage.Verdicts.Held(verdict.Functions, len(w.in.Records()))
	}
}
