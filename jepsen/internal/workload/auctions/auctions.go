// Package auctions is the workload of NEXMark's queries: joins, stages, tables and pipes. Their events are spread over all regions, and
// their topics must end with the rows that SQLite gives.
package auctions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/nexmark"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "nexmark", About: "NEXMark's joins, stages and pipes beside SQLite, if sqlite3 is installed", RealOnly: true,
	NeedsKafka: true, New: newWorkload}

const (
	// stagesFormat is the shard format that brings joins and stages.
	stagesFormat = 10
	// graphsFormat brings joins of aggregates.
	graphsFormat = 13
	// eventRate is the events in a second of event time. Each has a time of its own, so no rank depends on the region that has it.
	eventRate = 100
	// denser is how many events this workload writes for one of the schedule's rate. Most queries need thousands to have rows.
	denser = 10
	tick   = 100 * time.Millisecond
	// leastQueries run in every schedule, and as many more as it has jobs.
	leastQueries  = 3
	maxPartitions = 4
)

var joinsOfAggregates = []string{"q5", "q7", "q8"}

type workload struct {
	stage      *stage.Stage
	random     *rand.Rand
	generator  *nexmark.Generator
	queries    []nexmark.Query
	partitions int
	topics     map[string]*stream.Topic // of events, and of each query's rows
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < stagesFormat {
		return nil, fmt.Errorf("joins and stages need format %d: %w", stagesFormat, errors.ErrUnsupported)
	}
	if _, err := exec.LookPath(nexmark.SQLite); err != nil {
		return nil, fmt.Errorf("%w: %w", err, errors.ErrUnsupported)
	}
	w := &workload{stage: s, random: s.Random("nexmark"), queries: nexmark.Queries(), partitions: min(s.Schedule.Size.Partitions, maxPartitions),
		topics: map[string]*stream.Topic{}}
	if s.Formats[0] < graphsFormat {
		w.queries = lists.Filter(w.queries, func(q nexmark.Query) bool { return !slices.Contains(joinsOfAggregates, q.Name) })
	}
	w.random.Shuffle(len(w.queries), func(a, b int) { w.queries[a], w.queries[b] = w.queries[b], w.queries[a] })
	w.queries = w.queries[:min(leastQueries+s.Schedule.Size.Jobs, len(w.queries))]
	// Event time may outrun the clock, and brokers refuse records of the future.
	w.generator = nexmark.NewGenerator(s.Schedule.Seed, time.Now().Add(-5*24*time.Hour).UnixMilli(), eventRate)
	return w, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	for _, name := range append(lists.Map(w.queries, func(q nexmark.Query) string { return q.Name }), nexmark.Topics...) {
		w.topics[name], err = stream.NewTopic(ctx, w.stage, name, w.partitions)
		if err != nil {
			return err
		}
	}
	for _, q := range w.queries {
		if err := w.apply(ctx, q); err != nil {
			return fmt.Errorf("apply %s: %w", q.Name, err)
		}
	}
	return nil
}

// apply has the build under test translate a query, and applies it.
func (w *workload) apply(ctx context.Context, q nexmark.Query) error {
	s := w.stage
	if err := s.Keep(q.Name+".sql", []byte(q.SQL)); err != nil {
		return err
	}
	file, err := exec.CommandContext(ctx, s.Cluster.Nodes()[0].Binary(), "sql", "--explain", filepath.Join(s.Dir, stage.KeptFolder, q.Name+".sql")).Output()
	switch {
	case err != nil:
		return fmt.Errorf("translate it: %w", err)
	case q.Pipe():
		return stage.Apply(ctx, s, q.Name, string(file), (*client.Client).ApplyPipe, (*client.Client).ShowPipe)
	}
	// After a broker's crash, records may be further out of order than the query allows.
	return stage.Apply(ctx, s, q.Name, string(file)+"allowed_lateness: 30m\n", (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

// Load implements stage.Workload. Each tick's events go out of order, and one of them is followed by a new label for its auction.
func (w *workload) Load(ctx context.Context) {
	regions := w.stage.Cluster.DataRegions()
	for range clock.Ticks(ctx, tick) {
		events := make([]nexmark.Event, min(denser*w.stage.Schedule.Size.Rate/int(time.Second/tick)+1, 3*eventRate))
		for i := range events {
			events[i] = w.generator.Next()
		}
		arrival := events[len(events)-1].Time
		w.random.Shuffle(len(events), func(a, b int) { events[a], events[b] = events[b], events[a] })
		for _, e := range append(events, w.generator.Relabel(events[0].ID%nexmark.Labels)) {
			w.topics[e.Topic].Produce(regions[w.random.IntN(len(regions))].Name, w.random.IntN(w.partitions), e.Value, time.UnixMilli(max(arrival, e.Time)))
		}
	}
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	var events []nexmark.Event
	for _, marker := range w.generator.Markers() {
		topic := w.topics[marker.Topic]
		if !topic.EndWith(ctx, func(string, int) []byte { return marker.Value }, time.UnixMilli(marker.Time)) {
			return
		}
		events = append(events, eventsOf(topic)...)
	}
	answers, err := nexmark.Expect(ctx, events, w.queries)
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of NEXMark are not known: %v", err))
		return
	}
	var all sync.WaitGroup
	for i, q := range w.queries {
		all.Go(func() { w.settle(ctx, q, answers[i]) })
	}
	all.Wait()
}

// eventsOf returns what a topic holds.
func eventsOf(topic *stream.Topic) []nexmark.Event {
	records := topic.Records()
	events := lists.Map(records, func(r stream.Record) nexmark.Event {
		return nexmark.Event{Topic: topic.Name, Time: r.Time.UnixMilli(), Value: r.Value}
	})
	if topic.Name != nexmark.Label {
		return events
	}
	effects := stream.Effects(records, func(i int) (int, int64) {
		var change struct{ After struct{ ID int } }
		_ = json.Unmarshal(events[i].Value, &change) // the workload has written it
		return change.After.ID, events[i].Time
	})
	return lists.Map(effects, func(e stream.Effect) nexmark.Event {
		return nexmark.Event{Topic: topic.Name, Time: e.Time, Value: events[e.Record].Value}
	})
}

// settle waits until a query's topics have the wanted rows.
func (w *workload) settle(ctx context.Context, q nexmark.Query, want nexmark.Answer) {
	topic := w.topics[q.Name]
	if !q.Pipe() {
		outlet.OfTopic(topic).SettleRows(ctx, w.stage, q.Name, q.Sessions(), want)
		return
	}
	stream.Settle(ctx, w.stage, verdict.Output, "the rows of "+q.Name, func(ctx context.Context) (int, error) {
		if err := topic.CatchUp(ctx); err != nil {
			return 0, err
		}
		return len(want.Rows), outlet.Compare(lists.Map(topic.Records(), func(r stream.Record) string { return string(r.Value) }), want)
	})
}
