package sustain

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/bench/internal/script"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// tick is the time between two batches of events. Smaller batches would cost the broker CPU time that the engine needs.
const tick = 20 * time.Millisecond

// Trial is one job in one engine, on topics of its own.
type Trial struct {
	job     *Job
	sources []string // the topic of each table
	sink    string
	client  *kgo.Client
	cpu     func() (time.Duration, error)
	start   time.Time
	ledger  ledger

	failures    chan error // holds the first failure of producing or consuming
	stopReading func()
}

// Open creates the topics of a job and begins to consume its sink. The caller then submits the job's script.
// cpu returns the engine's CPU time so far.
func Open(ctx context.Context, job Job, topics script.Topics, cpu func() (time.Duration, error)) (*Trial, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(topics.Broker), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(tick/4), kgo.MaxBufferedRecords(200_000),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return nil, err
	}
	t := &Trial{
		job: &job, client: client, cpu: cpu, start: time.Now(), ledger: ledger{job: &job},
		sources:  lists.Map(job.tables, func(t table) string { return topics.Prefix + t.name }),
		sink:     topics.Prefix + sinkTable,
		failures: make(chan error, 1),
	}
	made, err := kadm.NewClient(client).CreateTopics(ctx, partitions, 1, nil, t.topics()...)
	if err = errors.Join(err, made.Error()); err != nil {
		client.Close()
		return nil, fmt.Errorf("create topics: %w", err)
	}
	client.AddConsumeTopics(t.sink)
	t.stopReading = clock.Beside(ctx, t.consume)
	return t, nil
}

func (t *Trial) topics() []string { return append([]string{t.sink}, t.sources...) }

// Close deletes the topics. The engine must have ended the job.
func (t *Trial) Close(ctx context.Context) {
	t.stopReading()
	_, _ = kadm.NewClient(t.client).DeleteTopics(ctx, t.topics()...) // only to save space
	t.client.Close()
}

func (t *Trial) now() time.Duration { return time.Since(t.start) }

// produceUntil produces the events before end, without waiting for the broker.
func (t *Trial) produceUntil(ctx context.Context, end int) {
	first := t.ledger.progress().produced
	t.ledger.add(max(0, end-first))
	acknowledged := func(_ *kgo.Record, err error) {
		if err != nil {
			t.fail(fmt.Errorf("produce: %w", err))
		}
	}
	const chunk, longestRecord = 32 << 10, 512
	var free []byte // records share chunks, which saves allocations
	now := time.Now()
	for n := first; n < end; n++ {
		e := t.job.event(n)
		for i, table := range t.job.tables {
			if table.constant && e.round > 0 {
				continue
			}
			if cap(free) < longestRecord {
				free = make([]byte, 0, chunk)
			}
			key := strconv.AppendInt(free, int64(e.key), 10)
			value := table.append(key[len(key):], e)
			free = value[len(value):]
			record := &kgo.Record{Topic: t.sources[i], Partition: int32(n % partitions), Key: key, Value: value, Timestamp: now}
			t.client.Produce(ctx, record, acknowledged)
		}
	}
}

// consume passes committed rows to the ledger until ctx ends.
func (t *Trial) consume(ctx context.Context) {
	for {
		fetches := t.client.PollFetches(ctx)
		now := t.now()
		if ctx.Err() != nil {
			return
		}
		if err := fetches.Err(); err != nil {
			t.fail(fmt.Errorf("consume: %w", err))
			return
		}
		for r := range fetches.RecordsAll() {
			if err := t.ledger.receive(r.Value, now); err != nil {
				t.fail(err)
				return
			}
		}
	}
}

// drain waits for the row of every event that can have one.
func (t *Trial) drain(ctx context.Context) error {
	for {
		p := t.ledger.progress()
		want := t.job.released(p.produced)
		if p.pending >= want {
			return nil
		}
		if err := t.sleep(ctx, tick/4); err != nil {
			return fmt.Errorf("%d of %d events have their rows, and the first without one is %d: %w", p.answered, want, p.pending, err)
		}
	}
}

// complete produces what the events before end need for their rows, and waits for those.
func (t *Trial) complete(ctx context.Context, end int) error {
	t.produceUntil(ctx, t.job.releaser(end-1)+1)
	return t.drain(ctx)
}

func (t *Trial) fail(err error) {
	select {
	case t.failures <- err:
	default: // the first failure explains the others
	}
}

// sleep pauses, unless the trial fails or ctx ends.
func (t *Trial) sleep(ctx context.Context, d time.Duration) error {
	select {
	case err := <-t.failures:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
