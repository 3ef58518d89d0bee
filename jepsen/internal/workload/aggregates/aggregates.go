// Package aggregates is the workload of a job with decimals, sketches and lists. Its rows must be those of a model that keeps every
// event, within the stated errors, and equal to the last digit at all nodes.
package aggregates

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "aggregates", About: "a job with decimals, quantiles, approximate counts and top lists", New: newWorkload}

const (
	job = "summary"
	// aggregatesFormat is the shard format that brings them.
	aggregatesFormat = 8
	// The window's length and step, in units of the stream. Windows overlap, so that rows merge cells of several slices.
	length, step = 6, 2
)

type workload struct {
	stage   *stage.Stage
	in      *stream.Stream
	clients map[string]*client.Client // by region
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < aggregatesFormat {
		return nil, fmt.Errorf("these aggregates need format %d: %w", aggregatesFormat, errors.ErrUnsupported)
	}
	return &workload{stage: s, clients: map[string]*client.Client{}}, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.in, err = stream.New(ctx, s, job+"-in", stream.Options{Tidy: true, Users: 500})
	if err != nil {
		return err
	}
	for _, r := range s.Cluster.DataRegions() {
		w.clients[r.Name], err = s.Client(r.Nodes)
		if err != nil {
			return err
		}
	}
	members := []string{"key: [k]", "aggregates:"}
	for _, c := range columns {
		members = append(members, "  "+c.name+": "+c.written)
	}
	file := "name: " + job + "\n" + w.in.Source(members...) +
		fmt.Sprintf("window: {hopping: %s, every: %s}\nretention: %s\n", w.in.Span(length), w.in.Span(step), w.in.Span(stream.Forever))
	return stage.Apply(ctx, s, job, file, (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	for region, c := range w.clients {
		all.Go(func() {
			w.in.Follow(ctx, "aggregates in "+region, region, func(r stream.Record, _ stream.Event) stream.Shown {
				return w.in.ReadBy(c, job, r)
			})
		})
	}
	w.in.Run(ctx)
	all.Wait()
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	if _, ok := w.in.End(ctx); !ok {
		return
	}
	rows, ok := tables.Agree(ctx, w.stage, "the rows of "+job, func(ctx context.Context, c *client.Client) (map[string]row, error) {
		a, err := stream.Scan(ctx, c, &watershedv1.Selection{Job: job, Consistency: watershedv1.Consistency_CONSISTENCY_LOCAL})
		if err != nil {
			return nil, err
		}
		rows := map[string]row{}
		for _, r := range a.Rows {
			rows[nameOf(r.GetKey()[0].GetText(), r.GetWindowEndMs())] = rowOf(r.GetValues())
		}
		return rows, a.Reached(w.in.Ends())
	})
	if !ok {
		return
	}
	if wrong := judge(rows, group(w.in.Records(), w.in.Unit.Milliseconds())); len(wrong) > 0 {
		w.stage.Verdicts.Violated(verdict.Answers, fmt.Sprintf("%s has %d wrong rows or values", job, len(wrong)), wrong[:min(len(wrong), 10)]...)
		return
	}
	w.stage.Verdicts.Held(verdict.Answers, len(rows))
}

// row has the values of columns as they are printed.
type row []string

func (r row) String() string { return strings.Join(r, " ") }

func rowOf(values []*watershedv1.Value) (r row) {
	for _, v := range values {
		switch kind := v.GetKind().(type) {
		case *watershedv1.Value_Float:
			if v.GetDecimal() != "" {
				r = append(r, v.GetDecimal())
			} else {
				r = append(r, fmt.Sprint(kind.Float))
			}
		case *watershedv1.Value_Int:
			r = append(r, fmt.Sprint(kind.Int))
		case *watershedv1.Value_Text:
			r = append(r, kind.Text)
		default:
			r = append(r, "null")
		}
	}
	return r
}
