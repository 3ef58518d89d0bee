// Package stages is the workload of rows that are corrected on their way through stages. Orders come late and twice, and the rows of a
// table move and go. Each job's topic must end with the rows of a model that keeps every record.
package stages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "stages", About: "unique, joins, a table and top lists, corrected by late records",
	NeedsKafka: true, New: newWorkload}

const (
	// stagesFormat is the shard format that brings joins and stages.
	stagesFormat = 10

	tick          = 100 * time.Millisecond
	maxPartitions = 4
	accounts      = 30
	branches      = 4
	// delay is how far, in ms, a late order may be behind the clock. That is after its window has closed.
	delay = 8000
	// endGap is how long after all others the last records lie, in ms.
	endGap = 60_000
)

type workload struct {
	stage            *stage.Stage
	random           *rand.Rand
	partitions       int
	orders, accounts *stream.Topic
	sinks            []outlet.Outlet // by job
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < stagesFormat {
		return nil, fmt.Errorf("joins and stages need format %d: %w", stagesFormat, errors.ErrUnsupported)
	}
	return &workload{stage: s, random: s.Random("stages"), partitions: min(s.Schedule.Size.Partitions, maxPartitions)}, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	w.orders, err = stream.NewTopic(ctx, w.stage, "stages-orders", w.partitions)
	if err != nil {
		return err
	}
	w.accounts, err = stream.NewTopic(ctx, w.stage, "stages-accounts", w.partitions)
	if err != nil {
		return err
	}
	for _, j := range jobs {
		sink, err := outlet.Kafka(ctx, w.stage, outlet.Job{Name: j.name})
		if err != nil {
			return err
		}
		w.sinks = append(w.sinks, sink)
		file := fmt.Sprintf("name: %s%s\nemit: {sinks: [%s], unreachable: {partial: 2s}}\n", j.name, j.file, sink.Entry)
		if err := stage.Apply(ctx, w.stage, j.name, file, (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
			return fmt.Errorf("apply %s: %w", j.name, err)
		}
	}
	return nil
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	r, regions, id, changed := w.random, w.stage.Cluster.DataRegions(), 0, int64(0)
	write := func(to *stream.Topic, record any) {
		to.Produce(regions[r.IntN(len(regions))].Name, r.IntN(w.partitions), marshal(record), time.Time{})
	}
	for now := range clock.Ticks(ctx, tick) {
		for range w.stage.Schedule.Size.Rate/int(time.Second/tick) + 1 {
			id++
			o := order{id, now.UnixMilli(), r.IntN(accounts), r.IntN(100)}
			if r.IntN(4) == 0 {
				o.TS -= r.Int64N(delay)
			}
			for range 1 + r.IntN(2) { // a producer that fails over writes it again
				write(w.orders, o)
			}
		}
		changed = max(changed+1, now.UnixMilli()) // no two changes have one time
		c := change{Op: "r", TS: changed, After: &account{r.IntN(accounts), r.IntN(branches), r.IntN(1000) - 200}}
		if r.IntN(5) == 0 {
			c = deletion(c.After.ID, changed)
		}
		write(w.accounts, c)
	}
}

func marshal(record any) []byte {
	text, _ := json.Marshal(record) // numbers and texts can't fail
	return text
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	end := time.Now().UnixMilli() + endGap
	if !w.orders.EndWith(ctx, func(string, int) []byte { return marshal(order{TS: end, Account: -1}) }, time.Time{}) ||
		!w.accounts.EndWith(ctx, func(string, int) []byte { return marshal(deletion(-1, end)) }, time.Time{}) {
		return
	}
	m, err := newModel(w.orders.Records(), w.accounts.Records())
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of stages are not known: %v", err))
		return
	}
	var all sync.WaitGroup
	for i, j := range jobs {
		want := j.answer(m)
		all.Go(func() {
			outlet.SettleCurrent(ctx, w.stage, j.name, func(ctx context.Context) ([]string, error) { return w.sinks[i].Current(ctx, false) }, want)
		})
	}
	all.Wait()
}
