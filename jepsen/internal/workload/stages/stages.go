// Package stages has the workloads of rows that are corrected on their way through stages. Orders come late and twice, and the rows of a
// table move and go. Each job's queries and sinks must end with the rows of a model that keeps every record.
package stages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "stages", About: "unique, joins, a table and top lists, corrected by late records",
	NeedsKafka: true, Elastic: true, Recordable: true, New: func(s *stage.Stage) (stage.Workload, error) { return newWorkload(s, "stages", jobs) }}

const (
	// stagesFormat is the shard format that brings joins and stages.
	stagesFormat = 10

	tick          = 100 * time.Millisecond
	maxPartitions = 4
	accounts      = 30
	branches      = 4
	// delay is how far, in ms, a late order may be behind the clock. That is after its window has closed.
	delay = 8000
	// rowsWithin covers a window, an idle table, `partial`, a takeover, and a switch that waits for a region.
	rowsWithin = 15 * time.Second
	// endGap is how long after all others the last records lie, in ms.
	endGap = 60_000
)

type workload struct {
	stage            *stage.Stage
	name             string
	jobs             []job
	random           *rand.Rand
	partitions       int
	orders, accounts *stream.Topic
	lastOrder        int
	sinks            map[string][]outlet.Outlet // by job
}

func newWorkload(s *stage.Stage, name string, jobs []job) (*workload, error) {
	if s.Formats[0] < stagesFormat {
		return nil, fmt.Errorf("joins and stages need format %d: %w", stagesFormat, errors.ErrUnsupported)
	}
	return &workload{stage: s, name: name, jobs: jobs, random: s.Random(name), partitions: min(s.Schedule.Size.Partitions, maxPartitions),
		sinks: map[string][]outlet.Outlet{}}, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	w.orders, err = stream.NewTopic(ctx, w.stage, w.name+"-orders", w.partitions)
	if err != nil {
		return err
	}
	w.accounts, err = stream.NewTopic(ctx, w.stage, w.name+"-accounts", w.partitions)
	if err != nil {
		return err
	}
	w.lastOrder = stage.Remember(w.stage, "the last order of "+w.name, func() int { return w.lastOrder })
	w.stage.AddInput(w.orders.Name, w.orders)
	w.stage.AddInput(w.accounts.Name, w.accounts)
	for _, j := range w.jobs {
		w.sinks[j.name], err = newSinks(ctx, w.stage, outlet.Job{Name: j.name, Key: j.key})
		if err != nil {
			return err
		}
		if err := stage.Apply(ctx, w.stage, j.name, w.file(j), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
			return fmt.Errorf("apply %s: %w", j.name, err)
		}
	}
	return nil
}

// newSinks returns a topic, and a table if there is a PostgreSQL.
func newSinks(ctx context.Context, s *stage.Stage, j outlet.Job) ([]outlet.Outlet, error) {
	topic, err := outlet.Kafka(ctx, s, j)
	if err != nil || s.Postgres == "" {
		return []outlet.Outlet{topic}, err
	}
	modes := []outlet.Mode{outlet.Upsert, outlet.Upsert, outlet.Append}
	table, err := outlet.Postgres(s, j, modes[s.Random("table of "+j.Name).IntN(len(modes))])
	return []outlet.Outlet{topic, table}, err
}

func (w *workload) file(j job) string {
	body := strings.NewReplacer("ORDERS", w.orders.Name, "ACCOUNTS", w.accounts.Name).Replace(j.file)
	return fmt.Sprintf("name: %s%s\nemit: {sinks: %s, unreachable: {partial: 2s}}\n", j.name, body, outlet.Entries(w.sinks[j.name]))
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	for _, j := range lists.Filter(w.jobs, job.windowed) {
		for _, sink := range w.sinks[j.name] {
			all.Go(func() { w.watch(ctx, j, sink) })
		}
	}
	w.produce(ctx)
	all.Wait()
}

// watch waits, again and again, until a sink has a window that was still open when the wait began.
func (w *workload) watch(ctx context.Context, j job, sink outlet.Outlet) {
	series := sink.Promise(w.stage.Journal, " of "+j.name, rowsWithin)
	for ctx.Err() == nil {
		now := time.Now().UnixMilli()
		stream.AwaitShown(ctx, w.stage, series, func(ctx context.Context) bool {
			clock.Sleep(ctx, time.Second) // a table is read whole
			contents, _ := sink.Peek(ctx) // one that is away shows nothing
			return slices.ContainsFunc(contents.Versions, func(v outlet.Version) bool { return !v.Retracted && v.ID.End > now })
		})
	}
}

func (w *workload) produce(ctx context.Context) {
	r, regions, changed := w.random, w.stage.Cluster.LogRegions(), int64(0)
	write := func(to *stream.Topic, record any) {
		to.Produce(regions[r.IntN(len(regions))].Name, r.IntN(w.partitions), marshal(record), time.Time{})
	}
	for now := range clock.Ticks(ctx, tick) {
		for range w.stage.Schedule.Size.Rate/int(time.Second/tick) + 1 {
			w.lastOrder++
			o := order{w.lastOrder, now.UnixMilli(), r.IntN(accounts), r.IntN(100), w.lastOrder % products}
			if r.IntN(4) == 0 {
				o.TS -= r.Int64N(delay)
			}
			for range 1 + r.IntN(2) { // a producer that fails over writes it again
				write(w.orders, o)
			}
		}
		changed = max(changed+1, now.UnixMilli()) // no two changes have one time
		c := change{Op: "u", TS: changed, After: &account{r.IntN(accounts), r.IntN(branches), r.IntN(1000) - 200}}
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
	if m, ok := w.end(ctx); ok {
		lists.Concurrently(w.jobs, func(j job) bool { return w.settle(ctx, j, m) })
	}
}

// end closes all windows, and returns the model of the whole logs.
func (w *workload) end(ctx context.Context) (_ *model, ok bool) {
	end := time.Now().UnixMilli() + endGap
	if !w.orders.EndWith(ctx, func(string, int) []byte { return marshal(order{TS: end, Account: -1}) }, time.UnixMilli(end)) ||
		!w.accounts.EndWith(ctx, func(string, int) []byte { return marshal(deletion(-1, end)) }, time.Time{}) {
		return nil, false
	}
	m, err := newModel(w.orders.Records(), w.accounts.Records())
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of %s are not known: %v", w.name, err))
	}
	return m, err == nil
}

// settle waits until a job has the model's rows in every sink and region, and reports whether it has.
func (w *workload) settle(ctx context.Context, j job, m *model) bool {
	s, want := w.stage, j.answer(m)
	for _, r := range s.Cluster.DataRegions() {
		what := fmt.Sprintf("the rows of %s in %s", j.name, r.Name)
		c, err := s.Client(r.Nodes)
		if err != nil {
			s.Verdicts.Undecided(verdict.Answers, fmt.Sprintf("%s: %v", what, err))
			return false
		}
		if !outlet.SettleJob(ctx, s, verdict.Answers, j.name, what, func(ctx context.Context) (int, error) {
			a, err := stream.Scan(ctx, c, &watershedv1.Selection{Job: j.name})
			if err != nil {
				return 0, err
			}
			return len(want.Rows), outlet.Compare(lists.Map(a.Rows, func(r stream.Row) string { return r.Line }), want)
		}) {
			return false
		}
	}
	right := lists.Concurrently(w.sinks[j.name], func(sink outlet.Outlet) bool { return sink.SettleRows(ctx, s, j.name, false, want) })
	return !slices.Contains(right, false)
}
