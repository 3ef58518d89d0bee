package kafka_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// countingListener counts the connections that a broker accepts.
type countingListener struct {
	net.Listener
	accepted *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	l.accepted.Add(1)
	return c, err
}

// countingBroker starts a broker with topics of one partition.
func countingBroker(t testing.TB, topics ...string) (*kfake.Cluster, *atomic.Int64) {
	accepted := new(atomic.Int64)
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topics...), kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return countingListener{l, accepted}, err
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return fake, accepted
}

// An outlet sends the rows of a window in one transaction with a cursor.
type outlet func(context.Context) error

// closeWindow lets all outlets send at once.
func closeWindow(ctx context.Context, outlets []outlet) *errgroup.Group {
	all := new(errgroup.Group)
	for _, send := range outlets {
		all.Go(func() error { return send(ctx) })
	}
	return all
}

func outletOf(tr *kafka.Transactor, topic string) outlet {
	return func(ctx context.Context) error {
		cursor := log.Cursor{Topic: topic, Text: "cursor"}
		tr.PrefetchCursor(ctx, cursor)
		return errors.Join(tr.Write(ctx, messages(topic, "row")), tr.Commit(ctx, cursor))
	}
}

func TestManyWritersCommitAtOnceOverFewConnectionsBesideATopicThatRefuses(t *testing.T) {
	const clients, writers, windows = 4, 100, 3
	fake, accepted := countingBroker(t, "refuses", "works")
	c := newCluster(t, fake.ListenAddrs())
	c.client.ShareOnly(clients)
	refuses := c.topicID(t, "refuses")
	var healed atomic.Bool
	refused := make(chan struct{})
	first := sync.OnceFunc(func() { close(refused) })
	fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		asked, answer := r.(*kmsg.ProduceRequest).Topics[0], r.ResponseKind().(*kmsg.ProduceResponse)
		if asked.Topic != "refuses" && asked.TopicID != refuses || healed.Load() {
			return nil, nil, false
		}
		first()
		answer.Topics = []kmsg.ProduceResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicas.Code}}}}
		return answer, nil, true
	})
	outlets := make(map[string][]outlet)
	for i := range writers {
		topic := map[bool]string{true: "refuses", false: "works"}[i%5 == 0]
		outlets[topic] = append(outlets[topic], outletOf(c.transactor(t, fmt.Sprint(i)), topic))
	}
	waiting := closeWindow(t.Context(), outlets["refuses"])
	<-refused
	for range windows {
		check(t, "beside the topic that refuses", closeWindow(t.Context(), outlets["works"]).Wait())
	}
	healed.Store(true)
	check(t, "after the topic has healed", waiting.Wait())
	if n := accepted.Load(); n > writers/4 { // each client has one to its seed, one for records, and one for the rest
		t.Errorf("%d connections were opened", n)
	}
	if a, b := len(c.committed(t, "refuses")), len(c.committed(t, "works")); a != writers/5 || b != windows*(writers-a) {
		t.Errorf("the topics have %d and %d records", a, b)
	}
}

// BenchmarkOutlets closes a window of many outlets at once: with Transactors, and in three ways that use the library's producer. Times and sizes
// are for one outlet, and include the broker's. DESIGN.md compares them.
func BenchmarkOutlets(b *testing.B) {
	for _, way := range []string{"transactors", "library", "library-idle", "library-lent"} {
		for _, n := range []int{8, 400} { // 100 jobs on 64 shards give each of 16 nodes 400
			b.Run(fmt.Sprintf("%s/%d", way, n), func(b *testing.B) { benchmarkOutlets(b, way, n) })
		}
	}
}

func benchmarkOutlets(b *testing.B, way string, n int) {
	const idle = 100 * time.Millisecond // the least that the library allows
	fake, accepted := countingBroker(b, "rows")
	client, err := kafka.Dial(b.Context(), kafka.Config{Brokers: fake.ListenAddrs()}, hclog.NewNullLogger())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 5) // later versions name topics by id
	options := []kgo.Opt{kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MaxVersions(versions), kgo.DisableClientMetrics(), kgo.ProducerLinger(0)}
	open := new(openConnections)
	switch way {
	case "library-idle":
		options = append(options, kgo.ConnIdleTimeout(idle), kgo.WithHooks(open))
	case "library-lent":
		options = append(options, kgo.Dialer(lendingDialer(b, fake.ListenAddrs()[0], 128)))
	}
	memory, goroutines := memoryInUse(), runtime.NumGoroutine()
	outlets := make([]outlet, n)
	for i := range outlets {
		if way != "transactors" {
			outlets[i] = libraryOutlet(b, fmt.Sprint(i), options)
			continue
		}
		tr, err := kafka.NewTransactor(b.Context(), client, fmt.Sprint(i), hclog.NewNullLogger())
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(tr.Close)
		outlets[i] = outletOf(tr, "rows")
	}
	window := func() {
		if err := closeWindow(b.Context(), outlets).Wait(); err != nil {
			b.Fatal(err)
		}
		for open.Load() > 0 { // the next window comes after the idle timeout
			clock.Sleep(b.Context(), idle)
		}
	}
	window()
	first, began := accepted.Load(), processorTime(b)
	for b.Loop() {
		window()
	}
	b.ReportMetric(float64((processorTime(b)-began).Microseconds())/float64(b.N*n), "cpu-µs/outlet")
	b.ReportMetric(float64(first), "dials/first-window")
	b.ReportMetric(float64(accepted.Load()-first)/float64(b.N), "dials/window")
	b.ReportMetric(float64(runtime.NumGoroutine()-goroutines), "goroutines")
	b.ReportMetric(float64(memoryInUse()-memory)/1024/float64(n), "KiB/outlet")
}

// openConnections is a hook that counts them.
type openConnections struct{ atomic.Int64 }

func (o *openConnections) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) { o.Add(-1) }
func (o *openConnections) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		o.Add(1)
	}
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func memoryInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second one empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// libraryOutlet has a producer of its own. The library commits offsets only for a member of a group, so the cursor needs a raw request.
func libraryOutlet(b *testing.B, id string, options []kgo.Opt) outlet {
	cl, err := kgo.NewClient(append(options, kgo.TransactionalID(id), kgo.DefaultProduceTopic("rows"))...)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(cl.Close)
	return func(ctx context.Context) (err error) {
		if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(ctx, kgo.StringRecord("row")).FirstErr()); err != nil {
			return err
		}
		req, partition := kmsg.NewPtrTxnOffsetCommitRequest(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
		req.TransactionalID, req.Group, partition.Metadata = id, id, new("cursor")
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "rows", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{partition}}}
		req.ProducerID, req.ProducerEpoch, err = cl.ProducerID(ctx)
		if err != nil {
			return err
		}
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		return errors.Join(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode), cl.EndTransaction(ctx, kgo.TryCommit))
	}
}

// lendingDialer returns a dialer whose connections borrow one of a few real ones for each request. It knows nothing of logins.
func lendingDialer(b *testing.B, address string, connections int) func(context.Context, string, string) (net.Conn, error) {
	free := make(chan net.Conn, connections)
	for range connections {
		c, err := net.Dial("tcp", address)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { c.Close() })
		free <- c
	}
	return func(context.Context, string, string) (net.Conn, error) {
		library, own := net.Pipe()
		go func() {
			defer own.Close()
			for request, err := readFrame(own); err == nil; request, err = readFrame(own) {
				c := <-free
				_, _ = c.Write(request) // the read fails then
				answer, err := readFrame(c)
				if free <- c; err != nil {
					return
				}
				_, _ = own.Write(answer) // the same
			}
		}()
		return library, nil
	}
}

// readFrame reads a request or an answer, with its size.
func readFrame(c net.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(c, frame[4:])
	return frame, err
}
