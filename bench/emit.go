package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	broker "github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/topic"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// measureEmit measures the Kafka sink on a real broker: how many rows its outlet writes beside the client library alone, and how long
// it takes from the event that closes a window until a consumer of committed records has the window's rows.
func measureEmit(ctx context.Context, args []string) error {
	f := flags("emit")
	watershed := f.String("watershed", "", "the binary of watershed")
	jobs := f.String("jobs", "bench/jobs", "the folder of the job files")
	rows := f.Int("rows", 500_000, "rows of each round of the throughput measurement; 0 leaves it out")
	rounds := f.Int("rounds", 5, "rounds of it, after one to warm up")
	rate := f.Float64("rate", 5000, "events a second of the latency measurement")
	keys := f.Int("keys", 10_000, "its keys")
	shards := f.Int("shards", usualShards, "its shards")
	compile := f.Duration("warm-broker", time.Minute, "how long the broker takes small transactions first, so that it compiles their code")
	warm := f.Duration("warm", 30*time.Second, "how long the load lasts before windows count")
	take := f.Duration("take", 2*time.Minute, "how long it lasts after that; 0 leaves it out")
	_ = f.Parse(args) // exits by itself
	if *watershed == "" && *take > 0 || *rounds < 1 {
		return errors.New("--watershed is needed, and at least one round")
	}
	file := filepath.Join(*jobs, "live.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	j, err := job.LoadJob(file, text)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b, err := broker.Start(ctx, broker.Options{DataDir: dir, JVM: []string{"-Xmx1g", "-XX:TieredStopAtLevel=4"}})
	if err != nil {
		return err
	}
	defer b.Kill()
	if err := warmBroker(ctx, b.Addr(), j, *compile); err != nil {
		return err
	}
	if *rows > 0 {
		if err := compareProducers(ctx, b.Addr(), j, *rows, *rounds); err != nil {
			return fmt.Errorf("throughput: %w", err)
		}
	}
	if *take == 0 {
		return nil
	}
	before := load()
	l, err := newLive(ctx, *watershed, file, *rate, *shards, "--kafka", region+"="+b.Addr())
	if err != nil {
		return err
	}
	defer l.stop()
	if err := l.flow(ctx, *keys, *warm, *take); err != nil {
		return err
	}
	fmt.Printf("\n**From the event that closes a window to its committed rows**: %.0f events a second, %d keys, 3 nodes, %d shards, load %s before and %s after\n\n",
		*rate, *keys, *shards, before, load())
	fmt.Println("| ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	first, all := l.emissions()
	printQuantiles("to a window's first row", first)
	printQuantiles("to every row", all)
	return nil
}

// flow produces and consumes, and keeps the arrivals of windows that end after the time to warm up.
func (l *live) flow(ctx context.Context, keys int, warm, take time.Duration) error {
	counts := time.Now().Add(warm).UnixMilli()
	reading, stopReading := context.WithCancel(ctx)
	var reader sync.WaitGroup
	reader.Go(func() { l.consume(reading) })
	loading, stopLoading := context.WithTimeout(ctx, warm+take)
	defer stopLoading()
	l.load(loading, newRides(2, keys, false))
	clock.Sleep(ctx, liveWindow) // for rows that are on their way
	stopReading()
	reader.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	for end := range l.arrivals {
		if end < counts {
			delete(l.arrivals, end)
		}
	}
	return errors.Join(ctx.Err(), l.failed)
}

// transactionRows is how many rows both producers commit at a time: as many as a sink that catches up gets.
const transactionRows = 100_000

// compareProducers has the outlet write typed rows with a cursor, and the client library the same records, which are made beforehand.
func compareProducers(ctx context.Context, address string, j *plan.Plan, n, rounds int) error {
	const name = "bench-outlet"
	client, err := dialTopic(ctx, address, name)
	if err != nil {
		return err
	}
	defer client.Close()
	outlet, err := openTopic(ctx, client, emit.Spec{Deployment: region, Stage: j.Last(), Epoch: 1, Sinks: []sinks.Sink{sinks.KafkaSink{Topic: name}}})
	if err != nil {
		return err
	}
	defer outlet.Close()
	bare, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID(name), kgo.DefaultProduceTopic(name))
	if err != nil {
		return err
	}
	defer bare.Close()
	rows, records := sinkRows(j, n)
	writers := [2]func() error{func() error { return byOutlet(ctx, outlet, rows) }, func() error { return byLibrary(ctx, bare, records) }}
	var rates [2][]float64
	var ratios []float64
	before := load()
	for round := range rounds + 1 {
		var rate [2]float64
		for i, write := range writers {
			start := time.Now()
			if err := write(); err != nil {
				return err
			}
			rate[i] = float64(n) / time.Since(start).Seconds()
		}
		if round > 0 {
			rates[0], rates[1], ratios = append(rates[0], rate[0]), append(rates[1], rate[1]), append(ratios, 100*rate[0]/rate[1])
		}
	}
	fmt.Printf("\n**Rows into Kafka**: %d rows, %d rounds, load %s before and %s after\n\n| | median (min-max) |\n|---|---|\n", n, rounds, before, load())
	fmt.Printf("| rows/s of the outlet | %s |\n| of franz-go alone, with finished records | %s |\n| the outlet's share, %% | %s |\n",
		spreadOf(rates[0]), spreadOf(rates[1]), spreadOf(ratios))
	return nil
}

// dialTopic connects to a broker, and makes a topic there.
func dialTopic(ctx context.Context, address, name string) (*kafka.Client, error) {
	client, err := kafka.Dial(ctx, kafka.Config{Brokers: []string{address}}, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	if _, err := client.CreateTopic(ctx, name, partitions, 1, nil); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// openTopic opens an outlet and has it commit a cursor, as soon as a broker that has just started has its coordinators.
func openTopic(ctx context.Context, client *kafka.Client, spec emit.Spec) (o emit.Outlet, err error) {
	opener := topic.NewOpener(client, hclog.NewNullLogger())
	late := await(ctx, startWithin, func() (bool, error) {
		if o, err = opener.Open(ctx, spec); err == nil {
			if err = o.Commit(ctx, "0"); err != nil {
				o.Close()
			}
		}
		return err == nil, nil
	})
	return o, errors.Join(err, late)
}

// sinkRows returns rows of jobs/live.yaml, and their records.
func sinkRows(j *plan.Plan, n int) ([]rows.Row, []kgo.Record) {
	const keys = 10_000
	headers := []kgo.RecordHeader{{Key: "job", Value: []byte(j.Name)}, {Key: "generation", Value: fmt.Appendf(nil, "%032x", 0)}, {Key: "epoch", Value: []byte("1")}}
	printer := rows.NewJSON(j.Last())
	made, records := make([]rows.Row, n), make([]kgo.Record, n)
	for i := range made {
		start := firstEvent + int64(i/keys)*liveWindow.Milliseconds()
		made[i] = rows.Row{Start: start, End: start + liveWindow.Milliseconds(), KeyValues: []crdt.Value{crdt.Text(string(cell(nil, i%keys)))},
			Values: []crdt.Value{crdt.Int(int64(i%7 + 1)), crdt.Float(float64(i%9000) / 100)}, Revision: uint64(i%7 + 1), Complete: true}
		records[i] = kgo.Record{Key: printer.AppendKey(nil, made[i].KeyValues), Value: printer.AppendSent(nil, &made[i]), Headers: headers}
	}
	return made, records
}

func byOutlet(ctx context.Context, o emit.Outlet, rows []rows.Row) error {
	for batch := range slices.Chunk(rows, transactionRows) {
		for part := range slices.Chunk(batch, 1000) {
			if err := o.Write(ctx, part); err != nil {
				return err
			}
		}
		if err := o.Commit(ctx, strconv.FormatInt(batch[0].End, 10)); err != nil {
			return err
		}
	}
	return nil
}

func byLibrary(ctx context.Context, cl *kgo.Client, records []kgo.Record) error {
	var failed atomic.Pointer[error]
	promise := func(_ *kgo.Record, err error) {
		if err != nil {
			wrapped := fmt.Errorf("produce: %w", err)
			failed.Store(&wrapped)
		}
	}
	for batch := range slices.Chunk(records, transactionRows) {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		batch = slices.Clone(batch) // the client writes to its records
		for i := range batch {
			cl.Produce(ctx, &batch[i], promise)
		}
		if err := errors.Join(cl.Flush(ctx), cl.EndTransaction(ctx, kgo.TryCommit)); err != nil {
			return err
		}
	}
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}
