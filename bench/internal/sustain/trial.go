package sustain

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/bench/internal/script"
	"github.com/watershed-db/watershed/bench/internal/traffic"
	"github.com/watershed-db/watershed/internal/lists"
)

// tick is the time between two batches of events. Smaller batches would cost the broker CPU time that the engine needs.
const tick = 20 * time.Millisecond

// CPU is the time so far that the engine has used, and that the cores of the machine were idle.
type CPU struct{ Engine, Idle time.Duration }

// Trial is one job in one engine, on topics of its own.
type Trial struct {
	job     *Job
	sources []string // the topic of each table
	client  *traffic.Client
	cpu     func() (CPU, error)
	start   time.Time
	ledger  ledger
	// strained says that the engine has had a backlog, and has not been seen to answer promptly since.
	strained bool
}

// Open creates the topics of a job and begins to consume its sink. The caller then submits the job's script.
func Open(ctx context.Context, job Job, topics script.Topics, cpu func() (CPU, error)) (*Trial, error) {
	t := &Trial{
		job: &job, cpu: cpu, start: time.Now(), ledger: ledger{job: &job},
		sources: lists.Map(job.tables, func(t table) string { return topics.Prefix + t.name }),
	}
	own := traffic.Topics{Broker: topics.Broker, Sources: t.sources, Sink: topics.Prefix + sinkTable, Partitions: partitions}
	var err error
	t.client, err = traffic.Open(ctx, own, t.receive,
		kgo.ProducerLinger(tick/4), kgo.MaxBufferedRecords(200_000), kgo.MaxBufferedBytes(64<<20),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Close deletes the topics. The engine must have ended the job.
func (t *Trial) Close(ctx context.Context) { t.client.DeleteAndClose(ctx) }

func (t *Trial) now() time.Duration { return time.Since(t.start) }

// produceUntil produces the events before end, without waiting for the broker.
func (t *Trial) produceUntil(ctx context.Context, end int) {
	first := t.ledger.progress().produced
	t.ledger.add(max(0, end-first))
	const chunk, longestRecord = 32 << 10, 512
	var free []byte // records share chunks, which saves allocations
	now := time.Now()
	for n := first; n < end; n++ {
		e := t.job.event(n)
		e.committed = int(now.UnixMilli())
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
			t.client.Produce(ctx, record)
		}
	}
}

func (t *Trial) receive(row []byte, at time.Time) error {
	return t.ledger.receive(row, at.Sub(t.start))
}

// drain waits for the row of every event that can have one.
func (t *Trial) drain(ctx context.Context) error {
	for {
		p := t.ledger.progress()
		want := t.job.released(p.produced)
		if p.pending >= want {
			return nil
		}
		if err := t.client.Sleep(ctx, tick/4); err != nil {
			return fmt.Errorf("%d of %d events have their rows, and the first without one is %d: %w", p.answered, want, p.pending, err)
		}
	}
}

// complete produces what the events before end need for their rows, and waits for those.
func (t *Trial) complete(ctx context.Context, end int) error {
	t.produceUntil(ctx, t.job.releaser(end-1)+1)
	return t.drain(ctx)
}
