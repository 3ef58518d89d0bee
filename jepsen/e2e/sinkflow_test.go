package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/oracle"
)

// sinkKinds starts the sinks other than Kafka, by name. A function returns nil, and logs why, where its server can't run here.
var sinkKinds = map[string]func(t *testing.T) *checkedSink{}

// checkedSink is a sink of killsJob.
type checkedSink struct {
	item   string           // of emit.sinks, in flow style
	target string           // as `dev --target` takes it; "" for none
	read   func() []sinkRow // what a reader sees now
	// ordered says that read returns the versions of a row in the order that they were written, repeats that it may return one twice.
	ordered, repeats bool
	takenOver        bool                          // a version may come again under another epoch
	more             func(want map[string]sinkRow) // further checks; nil for none
	// flipped, if set, reports whether only flips lie between two epochs. The later one may then repeat a version of the earlier one.
	flipped func(from, to uint64) bool
}

// sinkRow is a version of a row of killsJob. A retraction has no N and Total.
type sinkRow struct {
	End       time.Time `json:"window_end"`
	Key       struct{ K string }
	N, Total  int64
	Revision  int64
	Retracted bool
	Epoch     uint64
}

func (s sinkRow) identity() string { return fmt.Sprint(s.End.UnixMilli(), " ", s.Key.K) }

const (
	killsHaving = "n % 4 != 0" // late events hide rows and show them again
	killsJob    = `name: kills
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    max_future: none
    key: [k]
    aggregates:
      n: count()
      total: sum(v)
window: {tumbling: 500ms}
allowed_lateness: 2s
having: "` + killsHaving + `"
emit: {from: owner, sinks: [SINKS]}
`
	killsPartitions = 2
)

// askInstead runs the commands that docs/guides/sinks.md gives to those who need no sink.
func askInstead(t *testing.T, endpoint string, flow *eventFlow) {
	p := readProcedure(t, "guides/sinks.md", "When you need no sink", map[string]string{"E": endpoint, "JOB": "kills", "PART": "k", "VALUE": "k1", "AGGREGATE": "total"})
	if rows := p.must("watershed query JOB --key"); !strings.Contains(rows, `"k":"k1"`) || strings.Contains(rows, `"k":"k2"`) {
		t.Errorf("the rows of one key are %s", rows)
	}
	if rows := p.must("watershed query JOB --top"); !strings.Contains(rows, `"total":`) {
		t.Errorf("the top rows are %s", rows)
	}
	if rows := p.must("watershed query JOB --closed"); strings.Contains(rows, `"complete":false`) || !strings.Contains(rows, `"complete":true`) {
		t.Errorf("the closed rows are %s", rows)
	}
	if rows := p.must("watershed query JOB --from"); !strings.HasPrefix(rows, "window_start,window_end,k,") {
		t.Errorf("the CSV of the last hour is %s", rows)
	}
	watch := p.beside("watershed watch")
	await(t, settleWithin, "a change to be printed", func() (bool, string) {
		flow.produce(t.Context(), []*kgo.Record{flow.event(0, "k1", flow.now)})
		return strings.Contains(watch.said.String(), `"k":"k1"`), watch.said.String()
	})
}

func startSinks(t *testing.T) map[string]*checkedSink {
	sinks := map[string]*checkedSink{}
	for name, start := range sinkKinds {
		if s := start(t); s != nil {
			sinks[name] = s
		}
	}
	return sinks
}

// check waits until the last version of each row is the oracle's, and then looks at all versions.
func (s *checkedSink) check(t *testing.T, name string, want map[string]sinkRow) {
	var all []sinkRow
	await(t, settleWithin, name+" to have the oracle's rows", func() (bool, string) {
		all = s.read()
		last := map[string]sinkRow{}
		for _, v := range all {
			if v.Revision > last[v.identity()].Revision {
				last[v.identity()] = v
			}
		}
		for id, v := range want {
			if got := last[id]; got.Retracted || got.Revision != v.Revision || got.N != v.N || got.Total != v.Total {
				return false, fmt.Sprintf("the last version of %s is %+v, want %+v", id, got, v)
			}
		}
		for id, v := range last {
			if _, ok := want[id]; !ok && !v.Retracted {
				return false, fmt.Sprintf("%+v stands, and the oracle has no such row", v)
			}
		}
		return true, ""
	})
	seen, epochs := map[string][]int64{}, map[string]uint64{}
	for _, v := range all {
		id := v.identity()
		if s.takenOver {
			id += fmt.Sprint(" under epoch ", v.Epoch)
		}
		before, version := seen[id], fmt.Sprint(id, " ", v.Revision)
		switch again := slices.Contains(before, v.Revision); {
		case again && s.flipped != nil && s.flipped(epochs[version], v.Epoch):
		case again && !s.repeats:
			t.Errorf("%s has revision %d of %s twice, under epochs %d and %d", name, v.Revision, id, epochs[version], v.Epoch)
		case !again && s.ordered && len(before) > 0 && slices.Max(before) > v.Revision:
			t.Errorf("%s has revision %d of %s after %v", name, v.Revision, id, before)
		}
		seen[id], epochs[version] = append(before, v.Revision), v.Epoch
	}
	t.Logf("%s: %d versions of %d rows", name, len(all), len(want))
	if s.more != nil {
		s.more(want)
	}
}

// awaitOraclesRows waits until a query of killsJob returns exactly the wanted rows for the windows that have closed. env has
// further variables for it.
func awaitOraclesRows(t *testing.T, endpoint string, want map[string]sinkRow, env ...string) {
	t.Helper()
	await(t, settleWithin, endpoint+" to have the oracle's rows", func() (bool, string) {
		r := watershedWith(t, env, nil, "query", "kills", "--closed", "--consistency", "local", "--output", "jsonl", "--endpoint", endpoint)
		rows := 0
		for line := range strings.Lines(string(r.stdout)) {
			var got sinkRow
			noError(t, json.Unmarshal([]byte(line), &got))
			if v, ok := want[got.identity()]; !ok || got.N != v.N || got.Total != v.Total {
				return false, fmt.Sprintf("it has %+v, want %+v", got, v)
			}
			rows++
		}
		return r.status == 0 && rows == len(want), fmt.Sprintf("it has %d rows, want %d: %s", rows, len(want), r.stderr)
	})
}

// eventFlow produces events without pause, and reads the rows that are committed to Kafka.
type eventFlow struct {
	t      *testing.T
	client *kgo.Client
	random *rand.Rand
	now    int64 // event time
	logs   []oracle.Partition
	stop   func() // ends the producing

	mu   sync.Mutex
	rows []sinkRow
}

func newFlow(t *testing.T, address string, seed uint64) *eventFlow {
	return newFlowIn(t, east, address, seed)
}

func newFlowIn(t *testing.T, region, address string, seed uint64) *eventFlow {
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(minAge),
		kgo.UnknownTopicRetries(-1), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	createTopic(t, cl, "events", killsPartitions)
	createTopic(t, cl, "rows", 3)
	cl.AddConsumeTopics("rows")
	f := &eventFlow{t: t, client: cl, random: rand.New(rand.NewPCG(seed, 2)), now: time.Date(2026, 1, 1, 23, 59, 50, 0, time.UTC).UnixMilli()}
	for p := range killsPartitions {
		f.logs = append(f.logs, oracle.Partition{Region: region, Topic: "events", Number: p})
	}
	var reading, producing sync.WaitGroup
	reading.Go(func() { f.consume(t.Context(), cl) })
	going, stop := context.WithCancel(t.Context())
	producing.Go(func() {
		for ; going.Err() == nil; pause(going, 50*time.Millisecond) {
			f.produce(t.Context(), f.some())
		}
	})
	f.stop = func() { stop(); producing.Wait() }
	t.Cleanup(func() { f.stop(); reading.Wait() })
	return f
}

func (f *eventFlow) event(partition int, key string, at int64) *kgo.Record {
	return &kgo.Record{Topic: "events", Partition: int32(partition), Value: fmt.Appendf(nil, `{"ts":%d,"k":%q,"v":%d}`, at, key, f.random.IntN(100))}
}

// some makes the events of 50 ms. A quarter of them belong to windows that have closed, and some of those are too late.
func (f *eventFlow) some() (events []*kgo.Record) {
	for i := range 10 {
		f.now += 5
		at := f.now
		if f.random.IntN(4) == 0 {
			at -= f.random.Int64N(3000)
		}
		events = append(events, f.event(i%killsPartitions, fmt.Sprint("k", f.random.IntN(10)), at))
	}
	return events
}

func (f *eventFlow) produce(ctx context.Context, events []*kgo.Record) {
	if err := f.client.ProduceSync(ctx, events...).FirstErr(); err != nil && ctx.Err() == nil {
		f.t.Errorf("produce: %v", err)
	}
	for _, e := range events {
		log := &f.logs[e.Partition]
		log.Records = append(log.Records, oracle.Record{Offset: e.Offset, Value: e.Value, LogTime: oracle.NoLogTime})
	}
}

func (f *eventFlow) consume(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			var v sinkRow
			if err := json.Unmarshal(r.Value, &v); err != nil {
				f.t.Errorf("row %s: %v", r.Value, err)
			}
			v.Epoch, _ = strconv.ParseUint(header(r, "epoch"), 10, 64)
			f.mu.Lock()
			defer f.mu.Unlock()
			f.rows = append(f.rows, v)
		})
	}
}

func (f *eventFlow) committed() []sinkRow {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clip(f.rows)
}

// goesOn waits for more rows, so that the next kill meets work in progress.
func (f *eventFlow) goesOn() {
	f.t.Helper()
	before := len(f.committed())
	await(f.t, settleWithin, "more rows", func() (bool, string) { return len(f.committed()) > before+30, fmt.Sprint(before, " are there") })
}

// end stops the events, closes all their windows, and returns the oracle's rows by identity. others are the flows of further regions.
func (f *eventFlow) end(file string, others ...*eventFlow) map[string]sinkRow {
	flows := append([]*eventFlow{f}, others...)
	var logs []oracle.Partition
	var last int64
	for _, flow := range flows {
		flow.stop()
		logs, last = append(logs, flow.logs...), max(last, flow.now)
	}
	o, err := oracle.New([]byte(file), map[string]oracle.Expr{killsHaving: func(env func(string) oracle.Value) (oracle.Value, error) {
		n, err := env("n").AsInt()
		return oracle.MakeBool(n%4 != 0), err
	}})
	if err != nil {
		f.t.Fatal(err)
	}
	result, err := o.Run(logs)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, flow := range flows {
		flow.now = last + time.Minute.Milliseconds()
		for p := range killsPartitions {
			flow.produce(f.t.Context(), []*kgo.Record{flow.event(p, "last", flow.now)})
		}
	}
	want := map[string]sinkRow{}
	for _, r := range result.Rows {
		v := sinkRow{Revision: r.Records}
		if err := json.Unmarshal(r.Line, &v); err != nil {
			f.t.Fatal(err)
		}
		want[v.identity()] = v
	}
	return want
}
