package kafka_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/loan"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

func (c *cluster) cached(t *testing.T, config kafka.CacheConfig) *kafka.Cached {
	cached := kafka.NewCached(c.client, config)
	t.Cleanup(cached.Close)
	return cached
}

func open(t *testing.T, c log.Readable, positions ...log.Position) log.Consumer {
	t.Helper()
	r, err := c.Open(logtest.Logger(t))
	check(t, "open", err)
	t.Cleanup(r.Close)
	check(t, "assign", errors.Join(r.Assign(t.Context(), positions...)...))
	return r
}

// slow is a consumer that may keep its records for long.
type slow struct{ log.Consumer }

func (r slow) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	return r.Consumer.Poll(loan.Long(ctx), limit)
}

func beginnings(topic string, partitions int32) (list []log.Position) {
	for i := range partitions {
		list = append(list, log.Position{Partition: log.Partition{Topic: topic, Index: i}})
	}
	return list
}

// numbered writes n records of a size to each partition. Their values begin with from, from+1 and so on, and half of each compresses.
func numbered(tb testing.TB, addrs []string, topic string, partitions int32, from, n, size int, opts ...kgo.Opt) {
	tb.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner())}, opts...)...)
	if err != nil {
		tb.Fatal(err)
	}
	defer cl.Close()
	var records []*kgo.Record
	random := rand.NewChaCha8([32]byte{})
	for i := range n * int(partitions) {
		value := make([]byte, size)
		_, _ = random.Read(value[:size/2]) // it never fails
		binary.BigEndian.PutUint64(value, uint64(from+i/int(partitions)))
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Value: value})
	}
	if err := cl.ProduceSync(tb.Context(), records...).FirstErr(); err != nil {
		tb.Fatal(err)
	}
}

// readNumbered reads what numbered has written, and calls each after every poll.
func readNumbered(ctx context.Context, r log.Consumer, partitions int32, from, n int, each func()) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	next := slices.Repeat([]uint64{uint64(from)}, int(partitions))
	for left := n * int(partitions); left > 0; each() {
		batches, err := r.Poll(ctx, 1024)
		if err != nil {
			return fmt.Errorf("at %v: %w", next, err)
		}
		for _, b := range batches {
			if b.Err != nil {
				return b.Err
			}
			for i := range b.Records {
				if got := binary.BigEndian.Uint64(b.Records[i].Value); got != next[b.Index] {
					return fmt.Errorf("%s: record %d came in place of %d", b.Partition, got, next[b.Index])
				}
				next[b.Index]++
			}
			left -= len(b.Records)
		}
	}
	return nil
}

func readAllNumbered(t *testing.T, readers []log.Consumer, partitions int32, from, n int, each func()) {
	t.Helper()
	var all sync.WaitGroup
	for _, r := range readers {
		all.Go(func() {
			if err := readNumbered(t.Context(), r, partitions, from, n, each); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

func testFetchedOnce(t *testing.T, c *cluster) {
	const partitions, rounds, n, size = 4, 10, 5, 1000
	topic, cached := c.topic(t, partitions), c.cached(t, kafka.CacheConfig{})
	var readers []log.Consumer
	for range 30 {
		readers = append(readers, open(t, cached, beginnings(topic, partitions)...))
	}
	for i := range rounds {
		numbered(t, c.addrs, topic, partitions, i*n, n, size, kgo.ProducerBatchCompression(kgo.NoCompression()))
		readAllNumbered(t, readers, partitions, i*n, n, func() {})
	}
	// Two lanes may both fetch a partition until it is followed.
	if once := int64(partitions * rounds * n * size); cached.Fetched() < once || cached.Fetched() > once*5/2 {
		t.Errorf("30 readers have fetched %d bytes of a log of %d", cached.Fetched(), once)
	}
}

func testBacklogsWithinMemory(t *testing.T, c *cluster) {
	const partitions, n, memory = 2, 1500, 1 << 20
	topic, cached := c.topic(t, partitions), c.cached(t, kafka.CacheConfig{Memory: memory, Turn: 100 * time.Millisecond})
	numbered(t, c.addrs, topic, partitions, 0, n, 1000, kgo.ProducerBatchMaxBytes(20_000))
	var readers []log.Consumer
	for range 10 {
		readers = append(readers, open(t, cached, beginnings(topic, partitions)...))
	}
	var most atomic.Int64
	readAllNumbered(t, readers, partitions, 0, n, func() { most.Store(max(most.Load(), cached.Used())) })
	if most.Load() > memory*5/4 {
		t.Errorf("%d bytes were used, with a memory of %d", most.Load(), memory)
	}
}

func fakeCluster(tb testing.TB, opts ...kfake.Opt) *kfake.Cluster {
	broker, err := kfake.NewCluster(opts...)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(broker.Close)
	return broker
}

func TestTheCacheFollowsLeadersThatMove(t *testing.T) {
	t.Parallel()
	const partitions = 6
	broker := fakeCluster(t, kfake.NumBrokers(3))
	c := newCluster(t, broker.ListenAddrs())
	topic, cached := c.topic(t, partitions), c.cached(t, kafka.CacheConfig{})
	readers := []log.Consumer{open(t, cached, beginnings(topic, partitions)...), open(t, cached, beginnings(topic, partitions)...)}
	for i := range 3 {
		numbered(t, c.addrs, topic, partitions, i*50, 50, 1000)
		readAllNumbered(t, readers, partitions, i*50, 50, func() {})
		broker.ShufflePartitionLeaders()
	}
}

// The requests of a session name only partitions that have moved. A broker may forget the session at any time.
func TestTheCacheFollowsInASession(t *testing.T) {
	t.Parallel()
	const partitions = 8
	broker := fakeCluster(t, kfake.NumBrokers(1))
	c := newCluster(t, broker.ListenAddrs())
	topic := c.topic(t, partitions)
	short := make(chan struct{}, 1)
	var forgotten atomic.Bool
	broker.ControlKey(int16(kmsg.Fetch), func(in kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		if req := in.(*kmsg.FetchRequest); req.SessionEpoch > 0 && len(req.Topics) == 0 {
			if !forgotten.Swap(true) {
				out := in.ResponseKind().(*kmsg.FetchResponse)
				out.ErrorCode = kerr.FetchSessionIDNotFound.Code
				return out, nil, true
			}
			select {
			case short <- struct{}{}:
			default:
			}
		}
		return nil, nil, false
	})
	r := open(t, c.cached(t, kafka.CacheConfig{}), beginnings(topic, partitions)...)
	select {
	case <-short:
	case <-time.After(time.Minute):
		t.Fatal("every request names its partitions")
	}
	r.Remove(log.Partition{Topic: topic, Index: partitions - 1})
	numbered(t, c.addrs, topic, partitions-1, 0, 3, 100)
	check(t, "read", readNumbered(t.Context(), r, partitions-1, 0, 3, func() {}))
}

// The limit of a whole request may end a partition's part of the response within a transaction that was aborted.
func TestTheCacheReadsNoAbortedRecordsOfAResponseThatWasCut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fakeCluster(t, kfake.NumBrokers(1)).ListenAddrs())
	topic, f := c.topic(t, 1), fixture{c.client, c}
	var values []string
	for i := range 60 {
		values = append(values, fmt.Sprint(i))
	}
	f.Begin(t, topic, values...)(false)
	f.Begin(t, topic, "committed")(true)
	r := open(t, c.cached(t, kafka.CacheConfig{Memory: 16 << 10}), beginnings(topic, 1)...)
	if got := logtest.Read(t, r, 1); string(got[0].Value) != "committed" {
		t.Errorf("read %q first", got[0].Value)
	}
}

func TestCallsForEndsShareQuestionsThatAreAskedAfterThem(t *testing.T) {
	t.Parallel()
	broker := fakeCluster(t, kfake.NumBrokers(1))
	c := newCluster(t, broker.ListenAddrs())
	p, cached := log.Partition{Topic: c.topic(t, 1)}, c.cached(t, kafka.CacheConfig{})
	var questions atomic.Int64
	broker.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		questions.Add(1)
		return nil, nil, false
	})
	const rounds, calls = 3, 100
	for i := range int64(rounds) {
		c.produce(t, p.Topic, "v", 1)
		var all sync.WaitGroup
		for range calls {
			all.Go(func() {
				if ends, err := cached.Ends(t.Context(), p); err != nil || ends[p].Committed != i+1 {
					t.Errorf("after %d records the ends are %v: %v", i+1, ends, err)
				}
			})
		}
		all.Wait()
	}
	if questions.Load() > rounds*calls/2 {
		t.Errorf("%d calls have asked %d questions", rounds*calls, questions.Load())
	}
}

func TestOpeningAPartitionAsksAboutNoOther(t *testing.T) {
	t.Parallel()
	broker := fakeCluster(t, kfake.NumBrokers(1))
	c := newCluster(t, broker.ListenAddrs())
	const partitions = 64
	topic := c.topic(t, partitions)
	var asked atomic.Int64
	broker.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		for _, of := range r.(*kmsg.ListOffsetsRequest).Topics {
			asked.Add(int64(len(of.Partitions)))
		}
		return nil, nil, false
	})
	open(t, c.cached(t, kafka.CacheConfig{}), beginnings(topic, partitions)...)
	if n := asked.Load(); n < partitions || n > 4*partitions {
		t.Errorf("%d offsets were asked for to open %d partitions", n, partitions)
	}
}

// BenchmarkBacklog has jobs read a backlog of 4 partitions: each with a client of its own, and through a cache of 16 MiB or 256 MiB.
// The broker's time is included.
func BenchmarkBacklog(b *testing.B) {
	const partitions, n, size = 4, 100_000, 100
	for name, codec := range map[string]kgo.CompressionCodec{"plain": kgo.NoCompression(), "snappy": kgo.SnappyCompression()} {
		addrs := fakeCluster(b, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t")).ListenAddrs()
		numbered(b, addrs, "t", partitions, 0, n, size, kgo.ProducerBatchCompression(codec))
		for _, jobs := range []int{1, 50} {
			for _, memory := range []int64{0, 16 << 20, 256 << 20} {
				b.Run(fmt.Sprintf("%s/jobs=%d/cache=%dMiB", name, jobs, memory>>20), func(b *testing.B) {
					benchmarkBacklog(b, addrs, memory, jobs, partitions, n)
				})
			}
		}
	}
}

func benchmarkBacklog(b *testing.B, addrs []string, memory int64, jobs int, partitions int32, n int) {
	client, err := kafka.Dial(b.Context(), kafka.Config{Brokers: addrs}, hclog.NewNullLogger())
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	var from log.Readable = client
	if memory > 0 {
		cached := kafka.NewCached(client, kafka.CacheConfig{Memory: memory})
		defer cached.Close()
		defer func() { b.ReportMetric(float64(cached.Fetched())/float64(b.N*n*int(partitions)), "fetched-B/record") }()
		from = cached
	}
	b.ReportAllocs()
	for b.Loop() {
		var all errgroup.Group
		for range jobs {
			all.Go(func() error {
				r, err := from.Open(hclog.NewNullLogger())
				if err != nil {
					return err
				}
				defer r.Close()
				if err := errors.Join(r.Assign(b.Context(), beginnings("t", partitions)...)...); err != nil {
					return err
				}
				return readNumbered(b.Context(), r, partitions, 0, n, func() {})
			})
		}
		if err := all.Wait(); err != nil {
			b.Fatal(err)
		}
	}
}
