package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/embedded"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	liveWindow = 5 * time.Second // of jobs/live.yaml
	liveBound  = 2 * time.Second // its out_of_orderness
	probeEvery = 50 * time.Millisecond
	onceAfter  = 10 * time.Millisecond // when a probe that asks only once does so
	probeSlack = 10 * time.Second      // how long an update may take to be seen
)

// live measures how long it takes until an update is seen and until a window's rows are out, under load.
type live struct {
	d    *deployment
	k    *kgo.Client
	rate float64
	// unload ends the load that began with it; nil without.
	unload func()

	mu       sync.Mutex
	seen     []float64                       // ms from the start of an update's producing to an answer with it, by asking again and again
	named    []float64                       // the same, by one call that names the update's record
	once     []float64                       // the same, by one call that begins onceAfter later
	missed   int                             // such calls that did not have the update
	lost     int                             // updates not seen in time
	crossed  [partitions]map[int64]time.Time // by window end: when the partition's watermark was produced past it
	arrivals map[int64][]time.Time           // of rows, by window end
	failed   error                           // of producing
	produced int64

	revived int // nodes, by the one goroutine that loses them
}

func measureLive(ctx context.Context, watershed, jobs string, keys int, rate float64, take, flush time.Duration) error {
	before := load()
	// Kafka acknowledges from memory. The broker of `dev` syncs twice for each batch, one batch after the other: its queue would be most
	// of what is measured.
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		return err
	}
	defer b.Close()
	l, err := newLive(ctx, watershed, filepath.Join(jobs, "live.yaml"), rate, usualShards, "--kafka", region+"="+b.Addrs()[0],
		"--flush-interval", flush.String())
	if err != nil {
		return err
	}
	defer l.stop()
	u, err := l.d.during(func() error { return l.run(ctx, keys, take) })
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Printf("\n**The same under %.0f events a second for %s, 5 s windows to a Kafka topic**: %d produced, load %s before and %s after\n\n",
		rate, take, l.produced, before, load())
	fmt.Println("| ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	printQuantiles("update to query: from before producing to a linearizable Get that has it", l.seen)
	printQuantiles("the same, of a Get that names the record and waits for it", l.named)
	printQuantiles(fmt.Sprintf("the same, of a single Get that begins %s later (%d more did not have it)", onceAfter, l.missed), l.once)
	first, all := l.emissions()
	printQuantiles("watermark to emission: to a window's first row at a consumer", first)
	printQuantiles("the same, to every row", all)
	fmt.Printf("\nUpdates not seen in %s: %d. The three nodes took %.2f cores.\n", probeSlack, l.lost, u.cores())
	return nil
}

// newLive deploys a region, with more flags of `dev`, that runs the job of a file, which reads topic bench-live.
func newLive(ctx context.Context, watershed, file string, rate float64, shards int, more ...string) (*live, error) {
	d, err := deploy(ctx, watershed, shards, more...)
	if err != nil {
		return nil, err
	}
	l := &live{d: d, rate: rate, arrivals: map[int64][]time.Time{}}
	for p := range l.crossed {
		l.crossed[p] = map[int64]time.Time{}
	}
	if err = d.makeTopics(ctx, "bench-rows", "bench-live"); err == nil {
		err = d.apply(ctx, file)
	}
	if err == nil {
		l.k, err = producer(d.kafka)
	}
	if err != nil {
		d.stop()
		return nil, err
	}
	return l, nil
}

// newLoaded is newLive with a steady load of 10,000 keys, until it is stopped.
func newLoaded(ctx context.Context, watershed, file string, rate float64, shards int, more ...string) (*live, error) {
	l, err := newLive(ctx, watershed, file, rate, shards, more...)
	if err != nil {
		return nil, err
	}
	l.unload = clock.Beside(ctx, func(ctx context.Context) { l.load(ctx, newRides(3, 10_000, false)) })
	return l, nil
}

func (l *live) stop() {
	if l.unload != nil {
		l.unload()
	}
	l.k.Close()
	l.d.stop()
}

func printQuantiles(name string, ms []float64) {
	if len(ms) == 0 {
		fmt.Printf("| %s | none | | | | 0 |\n", name)
		return
	}
	fmt.Printf("| %s | %.1f | %.1f | %.1f | %.1f | %d |\n", name, workload.Quantile(ms, 0.5), workload.Quantile(ms, 0.9), workload.Quantile(ms, 0.99),
		slices.Max(ms), len(ms))
}

// run produces, probes and consumes until take is over and what is in progress has been seen.
func (l *live) run(ctx context.Context, keys int, take time.Duration) error {
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	var readers, probes sync.WaitGroup
	readers.Go(func() { l.consume(reading) })
	loading, stopLoading := context.WithTimeout(ctx, take)
	defer stopLoading()
	probes.Go(func() { l.load(loading, newRides(2, keys, false)) })
	clock.Sleep(loading, 2*time.Second) // for connections, first leaders and first assignments
	for n := range clock.Rounds(loading, probeEvery) {
		probe := [...]func(context.Context, int){l.probe, l.name, l.probe, l.askOnce}[n/partitions%4]
		probes.Go(func() { probe(ctx, n) })
	}
	probes.Wait()
	stopReading()
	readers.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(ctx.Err(), l.failed)
}

// load produces at the rate, in steps of 5 ms, with event times that are now.
func (l *live) load(ctx context.Context, g *rides) {
	var line []byte
	for now, due := range workload.Due(ctx, l.rate, 5*time.Millisecond, math.MaxInt32) {
		for range due {
			p := int32(g.n % partitions)
			line = g.append(line[:0], now.UnixMilli())
			l.produce(ctx, p, slices.Clone(line[:len(line)-1]), g.ts)
		}
	}
}

// produce produces an event of that time, and notes when its partition's watermark goes past a window's end by it.
func (l *live) produce(ctx context.Context, p int32, value []byte, ts int64) {
	end := ts - liveBound.Milliseconds()
	end -= end % liveWindow.Milliseconds()
	l.mu.Lock()
	if _, ok := l.crossed[p][end]; !ok {
		l.crossed[p][end] = time.Now()
	}
	l.mu.Unlock()
	// The end of the load must not fail a probe's record, which may be in the same batch.
	l.k.Produce(context.WithoutCancel(ctx), &kgo.Record{Topic: "bench-live", Partition: p, Value: value}, func(_ *kgo.Record, err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.produced++
		if err != nil && ctx.Err() == nil {
			l.failed = fmt.Errorf("produce: %w", err)
		}
	})
}

// probe produces an event of a key of its own, and notes how long it took until it was there.
func (l *live) probe(ctx context.Context, n int) {
	key := "probe-" + strconv.Itoa(n)
	time.Sleep(rand.N(probeEvery)) // else all probes would meet the workers' flushes at the same phase
	start := time.Now()
	l.produce(ctx, int32(n%partitions), single(key, start), start.UnixMilli())
	l.note(&l.seen, start, l.await(ctx, key, probeSlack))
}

// askOnce is probe with a single call, which earlier ones can't have helped.
func (l *live) askOnce(ctx context.Context, n int) {
	key := "probe-" + strconv.Itoa(n)
	time.Sleep(rand.N(probeEvery))
	start := time.Now()
	l.produce(ctx, int32(n%partitions), single(key, start), start.UnixMilli())
	time.Sleep(onceAfter)
	out, err := l.d.client.Get(ctx, liveKey(key))
	if err != nil || len(out.GetRows()) > 0 {
		l.note(&l.once, start, err)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.missed++
}

// note adds the time since start to a sample, or counts an update that was not seen.
func (l *live) note(sample *[]float64, start time.Time, err error) {
	took := workload.Millis(time.Since(start))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.lost++
		fmt.Fprintln(os.Stderr, "an update was not seen:", err)
		return
	}
	*sample = append(*sample, took)
}

// name produces an event of a key of its own, and notes how long it took until a call that names its record had an answer.
func (l *live) name(ctx context.Context, n int) {
	key := "probe-" + strconv.Itoa(n)
	start := time.Now()
	within, cancel := context.WithTimeout(ctx, probeSlack)
	defer cancel()
	r, err := l.k.ProduceSync(within, &kgo.Record{Topic: "bench-live", Partition: int32(n % partitions), Value: single(key, start)}).First()
	if err == nil {
		in := liveKey(key)
		in.Seen = []*watershedv1.SourcePoint{{Region: region, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset + 1}}
		_, err = l.d.client.Get(within, in)
	}
	l.note(&l.named, start, err)
}

// single returns an event of a key.
func single(key string, at time.Time) []byte {
	return fmt.Appendf(nil, `{"ts":%d,"cell":%q,"fare":1.5}`, at.UnixMilli(), key)
}

// await asks for a key until there is a row of it.
func (l *live) await(ctx context.Context, key string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return workload.AwaitEvery(ctx, 2*time.Millisecond, key+" was not seen", func() (bool, error) {
		out, err := l.d.client.Get(ctx, liveKey(key))
		return len(out.GetRows()) > 0, err
	})
}

// liveKey selects one key of the live job, linearizably.
func liveKey(key string) *watershedv1.Selection {
	return &watershedv1.Selection{Job: "bench-live", Key: []*watershedv1.KeyFilter{{Name: "cell", Exact: true,
		Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: key}}}}}
}

// emissions returns, in ms, how long after the last partition's watermark had gone past a window's end its first row
// came, and each of its rows.
func (l *live) emissions() (first, all []float64) {
	for end, rows := range l.arrivals {
		var from time.Time
		whole := true
		for p := range l.crossed {
			at, ok := l.crossed[p][end]
			if whole = whole && ok; at.After(from) {
				from = at
			}
		}
		if !whole {
			continue
		}
		for i, at := range rows {
			ms := workload.Millis(at.Sub(from))
			if all = append(all, ms); i == 0 {
				first = append(first, ms)
			}
		}
	}
	return first, all
}

// consume notes when committed rows arrive at the sink.
func (l *live) consume(ctx context.Context) {
	k, err := kgo.NewClient(kgo.SeedBrokers(l.d.kafka...), kgo.ConsumeTopics("bench-rows"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.failed = err
		return
	}
	defer k.Close()
	for ctx.Err() == nil {
		fetched := k.PollFetches(ctx)
		now := time.Now()
		rows := map[string]int{} // by the end of their window. Decoding whole rows would take a core from the nodes.
		fetched.EachRecord(func(r *kgo.Record) {
			_, rest, _ := bytes.Cut(r.Value, []byte(`"window_end":"`))
			end, _, _ := bytes.Cut(rest, []byte(`"`))
			rows[string(end)]++
		})
		l.mu.Lock()
		for text, n := range rows {
			if end, err := time.Parse(time.RFC3339, text); err == nil {
				l.arrivals[end.UnixMilli()] = append(l.arrivals[end.UnixMilli()], slices.Repeat([]time.Time{now}, n)...)
			}
		}
		l.mu.Unlock()
	}
}
