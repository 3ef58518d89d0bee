package mirror

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/poll"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
)

// region is a region's cluster, with a client of package kafka and one of the library for transactions.
type region struct {
	Region crdt.RegionID
	Client *kafka.Client
	addrs  []string
	raw    *kgo.Client
	adm    *kadm.Client
	broker *embedded.Broker
	config embedded.Config // with which restart starts it again
}

func newRegion(t testing.TB, name crdt.RegionID) *region {
	t.Helper()
	r := &region{Region: name, config: embedded.Config{DataDir: t.TempDir(), NoSync: true}}
	r.start(t)
	t.Cleanup(func() { r.broker.Close() })
	var err error
	r.Client, err = kafka.Dial(t.Context(), kafka.Config{Brokers: r.addrs}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Client.Close)
	return r
}

// start starts the broker. The second time it has the same data and address.
func (r *region) start(t testing.TB) {
	t.Helper()
	var err error
	r.broker, err = embedded.Start(r.config)
	if err != nil {
		t.Fatal(err)
	}
	r.addrs = r.broker.Addrs()
	_, port, err := net.SplitHostPort(r.addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	r.config.Ports = []int{n}
	r.raw, err = kgo.NewClient(kgo.SeedBrokers(r.addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.TransactionalID("producer"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.raw.Close)
	r.adm = kadm.NewClient(r.raw)
}

// cluster returns the region as a mirror that has reached it knows it.
func (r *region) cluster() *Cluster {
	c := NewCluster(r.Region)
	c.Connect(r.Client)
	return c
}

func (r *region) topic(t testing.TB, name string, partitions int32) {
	t.Helper()
	if made, err := r.Client.CreateTopic(t.Context(), name, partitions, 1, nil); err != nil || !made {
		t.Fatalf("make %s: %v, %v", name, made, err)
	}
}

// produce writes n records in one transaction, to the partitions in turn, and commits or aborts it.
func (r *region) produce(t *testing.T, topic string, partitions, n int, commit kgo.TransactionEndTry) {
	t.Helper()
	if err := r.raw.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: fmt.Appendf(nil, "%d %d", i, rand.Uint64()),
			Timestamp: time.UnixMilli(rand.Int64N(1 << 40))}
		if i%3 == 0 {
			records[i].Key, records[i].Headers = []byte("k"), []kgo.RecordHeader{{Key: "h", Value: []byte{byte(i)}}, {Key: OriginHeader}}
		}
	}
	if err := r.raw.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := r.raw.EndTransaction(t.Context(), commit); err != nil {
		t.Fatal(err)
	}
}

// mirrorTo starts a mirror of topics, and returns a function that stops it.
func (r *region) mirrorTo(t testing.TB, to *region, change func(*Config), topics ...string) (*Mirror, func()) {
	t.Helper()
	level := hclog.Off
	if os.Getenv("WATERSHED_TEST_LOG") != "" {
		level = hclog.Debug
	}
	config := Config{Name: "test", From: r.cluster(), To: to.Region, Interval: 5 * time.Millisecond, Heartbeat: 50 * time.Millisecond,
		Refresh: 50 * time.Millisecond, Logger: hclog.New(&hclog.LoggerOptions{Name: string(r.Region), Level: level}),
		Topics: func(context.Context) ([]string, error) { return topics, nil }}
	if change != nil {
		change(&config)
	}
	m := New(config)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx, InKafka(to.Client)) })
	stop := func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return m, stop
}

const patience = 2 * time.Minute

// await polls until a condition holds.
func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	poll.Until(t, patience, what, holds)
}

// records reads a partition of the origin itself to its end.
func (r *region) records(t *testing.T, p log.Partition) (out []log.Record, end int64) {
	t.Helper()
	spans, err := r.Client.Spans(t.Context(), p.Topic)
	if err != nil {
		t.Fatal(err)
	}
	for at := spans[p].Start; at < spans[p].End; {
		records, next, err := r.Client.Fetch(t.Context(), p, at, 1)
		if err != nil {
			t.Fatal(err)
		}
		out, at = append(out, records...), next
	}
	return out, spans[p].End
}

// wantCopy waits until a copy has everything that the origin holds. It compares the copy's reader with the origin, hash by
// hash, from the first record and from one in the middle.
func (r *region) wantCopy(t *testing.T, to *region, p log.Partition) {
	t.Helper()
	want, end := r.records(t, p)
	c := NewCopies(to.Client, r.Region)
	poll.Down(t, patience, fmt.Sprintf("the copy of %s up to %d", p, end), func() int64 {
		reach, err := c.Reach(t.Context(), p)
		if err != nil {
			return math.MaxInt64
		}
		return end - min(reach.Next, reach.End)
	})
	for _, from := range []int{0, len(want) / 2} {
		pos := log.Position{Partition: p}
		if from > 0 {
			pos.Offset, pos.Last = want[from-1].Offset+1, hashOf(want[from-1])
		}
		got, err := read(t, c, pos, len(want)-from)
		if err != nil || len(got) != len(want)-from {
			t.Fatalf("%s from %d: %d records, want %d: %v", p, pos.Offset, len(got), len(want)-from, err)
		}
		for i := range got {
			if hashOf(got[i]) != hashOf(want[from+i]) {
				t.Fatalf("%s: got %+v, want %+v", p, got[i], want[from+i])
			}
		}
	}
}

// committed returns how many copied records a consumer of the copy finds, duplicates included.
func (r *region) committed(t *testing.T, p log.Partition) (n int) {
	t.Helper()
	records, _ := r.records(t, p)
	for i := range records {
		e, ok, err := parseCopyRecord(&records[i])
		if err != nil || !ok {
			t.Fatalf("%+v: %v, %v", records[i], ok, err)
		}
		if !e.mark {
			n++
		}
	}
	return n
}

// Transactions, some of them aborted, are written while mirrors stop and start, and while two run at the
// same time. The copy has each committed record once.
func TestACopyHasEachCommittedRecordOnce(t *testing.T) {
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	const partitions = 2
	a.topic(t, "rides", partitions)
	var stops []func()
	for i := range 12 {
		if i%3 != 1 {
			_, stop := a.mirrorTo(t, b, nil, "rides")
			stops = append(stops, stop)
		}
		a.produce(t, "rides", partitions, 1+rand.IntN(300), i%4 != 2)
		if i%3 == 2 {
			stops[len(stops)-2]()
		}
	}
	for i := range int32(partitions) {
		p := log.Partition{Topic: "rides", Index: i}
		a.wantCopy(t, b, p)
		want, _ := a.records(t, p)
		if got := b.committed(t, NewCopies(b.Client, "us-east").of(p)); got != len(want) {
			t.Errorf("%s: %d records were copied of %d", p, got, len(want))
		}
	}
}

// Mirrors in both directions do not copy copies, even if they are told to.
func TestMirrorsInBothDirectionsDoNotCopyCopies(t *testing.T) {
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	a.topic(t, "rides", 1)
	a.produce(t, "rides", 1, 10, kgo.TryCommit)
	a.mirrorTo(t, b, nil, "rides", "eu-west.us-east.rides")
	back, _ := b.mirrorTo(t, a, nil, "us-east.rides")
	p := log.Partition{Topic: "rides"}
	a.wantCopy(t, b, p)
	await(t, "refusal of the copy", func() bool {
		s := back.Status()
		return len(s) == 1 && (s[0].State == Stopped && errors.Is(s[0].Err, ErrCopy) || s[0].Copied > 0)
	})
	if s := back.Status()[0]; s.Copied > 0 {
		t.Errorf("%d records came back", s.Copied)
	}
	topics, err := a.adm.ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range topics.Names() {
		if strings.HasPrefix(name, "eu-west.") {
			t.Errorf("%s was made", name)
		}
	}
}

// If a topic is deleted and created again, only its own copy stops. When the mirror gets the new id, the
// copy continues with the new topic, and both can be read.
func TestARecreatedTopicStopsOnlyItsCopyUntilItsNewIDIsGiven(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	old, other := log.Partition{Topic: "rides"}, log.Partition{Topic: "pings"}
	for _, p := range []log.Partition{old, other} {
		a.topic(t, p.Topic, 1)
		a.produce(t, p.Topic, 1, 20, kgo.TryCommit)
	}
	m, stop := a.mirrorTo(t, b, nil, "rides", "pings")
	a.wantCopy(t, b, old)
	a.wantCopy(t, b, other)
	first, _ := a.records(t, old)
	before, err := NewCopies(b.Client, "us-east").Reach(t.Context(), old)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.adm.DeleteTopic(t.Context(), "rides"); err != nil {
		t.Fatal(err)
	}
	a.raw.PurgeTopicsFromClient("rides") // whose id it knows
	a.topic(t, "rides", 1)
	a.produce(t, "rides", 1, 30, kgo.TryCommit)
	await(t, "stop", func() bool {
		for _, s := range m.Status() {
			if s.Partition == old && s.State == Stopped && errors.Is(s.Err, log.ErrTopicReplaced) {
				return true
			}
		}
		return false
	})
	a.produce(t, "pings", 1, 20, kgo.TryCommit)
	a.wantCopy(t, b, other)
	stop()
	found, err := a.Client.Describe(t.Context(), "rides")
	if err != nil {
		t.Fatal(err)
	}
	id := found["rides"].ID
	a.mirrorTo(t, b, func(c *Config) { c.Renewed = map[string]log.TopicID{"rides": id} }, "rides")
	c := NewCopies(b.Client, "us-east")
	await(t, "next life", func() bool {
		reach, err := c.Reach(t.Context(), old)
		return err == nil && reach.TopicID == id && reach.Life == 1
	})
	a.wantCopy(t, b, old)
	got, err := read(t, c, log.Position{Partition: old, TopicID: before.TopicID}, len(first))
	if err != nil || hashOf(got[len(got)-1]) != hashOf(first[len(first)-1]) {
		t.Errorf("of the old topic %d records came, %v", len(got), err)
	}
}

// If a copy's topic is deleted, the running mirror creates it again from what the origin holds.
func TestADeletedCopyIsRebuiltFromItsOrigin(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	a.topic(t, "rides", 1)
	a.produce(t, "rides", 1, 20, kgo.TryCommit)
	a.mirrorTo(t, b, nil, "rides")
	p := log.Partition{Topic: "rides"}
	a.wantCopy(t, b, p)
	if _, err := b.adm.DeleteTopic(t.Context(), Topic(a.Region, "rides")); err != nil {
		t.Fatal(err)
	}
	a.produce(t, "rides", 1, 20, kgo.TryCommit)
	a.wantCopy(t, b, p)
}

// Partitions that are added to the origin during copying are copied too.
func TestPartitionsAddedToTheOriginAreCopiedToo(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	a.topic(t, "rides", 1)
	a.produce(t, "rides", 1, 10, kgo.TryCommit)
	a.mirrorTo(t, b, nil, "rides")
	a.wantCopy(t, b, log.Partition{Topic: "rides"})
	resp, err := a.adm.UpdatePartitions(t.Context(), 3, "rides")
	if err = errors.Join(err, resp.Error()); err != nil {
		t.Fatal(err)
	}
	await(t, "producer to learn of them", func() bool {
		a.raw.ForceMetadataRefresh()
		leader, _, err := a.raw.PartitionLeader("rides", 2)
		return err == nil && leader >= 0
	})
	a.produce(t, "rides", 3, 30, kgo.TryCommit)
	for i := range int32(3) {
		a.wantCopy(t, b, log.Partition{Topic: "rides", Index: i})
	}
}

func TestACopyHasANewPartitionBeforeAnyLaterRecord(t *testing.T) {
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	a.topic(t, "rides", 1)
	a.produce(t, "rides", 1, 10, kgo.TryCommit)
	a.mirrorTo(t, b, func(c *Config) { c.Heartbeat = time.Hour }, "rides")
	a.wantCopy(t, b, log.Partition{Topic: "rides"})
	if err := a.Client.GrowTopic(t.Context(), "rides", 2, 0); err != nil {
		t.Fatal(err)
	}
	a.produce(t, "rides", 1, 10, kgo.TryCommit)
	a.wantCopy(t, b, log.Partition{Topic: "rides"})
	name := Topic(a.Region, "rides")
	if counts, err := b.Client.Partitions(t.Context(), name); err != nil || counts[name] != 2 {
		t.Errorf("the copy has %v, %v", counts, err)
	}
}

// A mirror continues a copy only while the origin is the log that was copied.
func TestACopyContinuesOnlyFromTheLogThatWasCopied(t *testing.T) {
	t.Parallel()
	a := newRegion(t, "us-east")
	p := log.Partition{Topic: "rides"}
	a.topic(t, p.Topic, 1)
	a.produce(t, p.Topic, 1, 10, kgo.TryCommit)
	records, _ := a.records(t, p)
	found, err := a.Client.Describe(t.Context(), p.Topic)
	if err != nil {
		t.Fatal(err)
	}
	right := Origin{Region: a.Region, Partition: p, TopicID: found[p.Topic].ID}
	region, id := right, right
	region.Region, id.TopicID = "ap-south", log.TopicID{1}
	at := records[9].Offset + 1
	for i, c := range []struct {
		origin Origin
		mark   Progress
		want   error
	}{
		{region, Progress{From: at, Next: at, Offset: at, Last: hashOf(records[9])}, ErrOtherOrigin},
		{id, Progress{From: at, Next: at, Offset: at, Last: hashOf(records[9])}, log.ErrTopicReplaced},
		{right, Progress{From: at, Next: at, Offset: at, Last: hashOf(records[8])}, log.ErrRewritten},
		{right, Progress{From: at + 5, Next: at + 5, Offset: at + 5, Last: hashOf(records[9])}, log.ErrTruncated},
		{right, Progress{From: at, Next: at, Offset: at, Last: hashOf(records[9])}, nil},
	} {
		to := newRegion(t, "eu-west")
		to.topic(t, Topic(a.Region, p.Topic), 1)
		writeTo(t, to.Client, log.Partition{Topic: Topic(a.Region, p.Topic)}, marked(c.origin, c.mark))
		m, stop := a.mirrorTo(t, to, nil, p.Topic)
		await(t, fmt.Sprintf("verdict %d", i), func() bool {
			s := m.Status()
			return len(s) == 1 && (c.want == nil && s[0].State == Copying && s[0].Next >= at || c.want != nil && s[0].State == Stopped)
		})
		if err := m.Status()[0].Err; !errors.Is(err, c.want) {
			t.Errorf("copy %d: %v, want %v", i, err, c.want)
		}
		stop()
	}
}

// A copy accepts what the origin accepts, even if the origin compresses it to less than the copy does.
func TestACopyAcceptsRecordsAsLargeAsItsOriginDoes(t *testing.T) {
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	if _, err := a.Client.CreateTopic(t.Context(), "rides", 1, 1, map[string]string{"max.message.bytes": "2000000"}); err != nil {
		t.Fatal(err)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(a.addrs...), kgo.ProducerBatchMaxBytes(8<<20), kgo.DefaultProduceTopic("rides"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, size := range []int{10, 1_500_000, 7 << 20, 20} { // the third is compressed to almost nothing
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, size)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	a.mirrorTo(t, b, nil, "rides")
	a.wantCopy(t, b, log.Partition{Topic: "rides"})
}
