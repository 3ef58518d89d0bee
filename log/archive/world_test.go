package archive

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError demands an error of a kind that says some words.
func wantError(t *testing.T, err, kind error, words string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Fatalf("got %v; want %v with %q", err, kind, words)
	}
}

// memory is a store whose calls a test can make fail.
type memory struct {
	objects.Memory
	mu    sync.Mutex
	fault func(method, key string) error
}

func newMemory() *memory {
	m := new(memory)
	m.Hook = func(method, key string) error {
		m.mu.Lock()
		fault := m.fault
		m.mu.Unlock()
		if fault == nil {
			return nil
		}
		return fault(method, key)
	}
	return m
}

func (m *memory) fail(fault func(method, key string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault = fault
}

func (m *memory) read(ctx context.Context, key string) ([]byte, error) {
	content, _, err := m.Get(ctx, key, maxFileBytes)
	return content, err
}

func (m *memory) readEnd(ctx context.Context, key string, n int) ([]byte, error) {
	content, err := m.read(ctx, key)
	return content[max(len(content)-n, 0):], err
}

func (m *memory) create(ctx context.Context, key string, content []byte) error {
	_, err := m.Create(ctx, key, content)
	return err
}

func (m *memory) index(ctx context.Context, prefix string) (index, error) {
	var all []int64
	err := m.List(ctx, prefix, func(o objects.Info) bool {
		from, _ := parseName(strings.TrimPrefix(o.Key, prefix))
		all = append(all, from)
		return true
	})
	return indexOf(all), err
}

func (*memory) close() {}

// world is a cluster with an archive in memory.
type world struct {
	*Log
	t      testing.TB
	addrs  []string
	client *kafka.Client
	raw    *kgo.Client
	adm    *kadm.Client
	files  *memory
	p      log.Partition // of the topic that newWorld makes
}

func startBroker(t testing.TB) []string {
	b, err := embedded.Start(embedded.Config{})
	must(t, err)
	t.Cleanup(b.Close)
	return b.Addrs()
}

func connect(t testing.TB, addrs []string) *world {
	w := &world{t: t, addrs: addrs, files: newMemory(), p: log.Partition{Topic: "rides"}}
	var err error
	w.client, err = kafka.Dial(t.Context(), kafka.Config{Brokers: addrs}, hclog.NewNullLogger())
	must(t, err)
	t.Cleanup(w.client.Close)
	w.raw = w.producer()
	w.adm, w.Log = kadm.NewClient(w.raw), NewLog(impatient{w.client}, &Archive{store: w.files, place: "/lake", region: "east"})
	return w
}

// impatient believes sooner that a topic is missing.
type impatient struct{ *kafka.Client }

func (c impatient) Open(logger hclog.Logger) (log.Consumer, error) {
	return kafka.NewConsumer(c.Client, kafka.ConsumerConfig{MissingAfter: time.Second}, logger)
}

// newWorld returns a world with a topic of two partitions.
func newWorld(t *testing.T) *world {
	t.Parallel()
	w := connect(t, startBroker(t))
	w.createTopic(w.p.Topic, 2)
	return w
}

func (w *world) producer(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	must(w.t, err)
	w.t.Cleanup(cl.Close)
	return cl
}

// createTopic waits until the broker tells the new topic's id.
func (w *world) createTopic(name string, partitions int32) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	made, err := w.adm.CreateTopic(ctx, partitions, 1, nil, name)
	for errors.Is(err, kerr.TopicAlreadyExists) { // the cluster is still deleting it
		made, err = w.adm.CreateTopic(ctx, partitions, 1, nil, name)
	}
	must(w.t, err)
	for {
		found, err := w.client.Describe(ctx, name)
		must(w.t, ctx.Err())
		if err == nil && found[name].Refused == nil && found[name].ID == log.TopicID(made.ID) {
			return
		}
	}
}

func (w *world) deleteTopic(name string) {
	_, err := w.adm.DeleteTopic(w.t.Context(), name)
	must(w.t, err)
	w.raw.PurgeTopicsFromClient(name)
}

// produce writes a record for each timestamp.
func (w *world) produce(p log.Partition, timestamps ...int64) {
	var records []*kgo.Record
	for _, ms := range timestamps {
		records = append(records, &kgo.Record{Topic: p.Topic, Partition: p.Index, Timestamp: time.UnixMilli(ms), Value: fmt.Appendf(nil, "%016x", rand.Uint64())})
	}
	must(w.t, w.raw.ProduceSync(w.t.Context(), records...).FirstErr())
}

// begin writes values to partition 0 in a transaction, which stays open until end is called.
func (w *world) begin(topic string, values ...string) (end func(commit bool)) {
	ctx, cl := w.t.Context(), w.producer(kgo.TransactionalID(fmt.Sprint(rand.Uint64())))
	must(w.t, cl.BeginTransaction())
	for _, v := range values {
		must(w.t, cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
	}
	return func(commit bool) {
		must(w.t, cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
		for p := (log.Partition{Topic: topic}); ; { // the transaction ends before its marker is in the partition
			ends, err := w.client.Ends(ctx, p)
			must(w.t, err)
			if ends[p].Committed == ends[p].Written {
				return
			}
		}
	}
}

func (w *world) span(p log.Partition) log.Span {
	spans, err := w.client.Spans(w.t.Context(), p.Topic)
	must(w.t, err)
	return spans[p]
}

// expire deletes what the cluster has below an offset.
func (w *world) expire(p log.Partition, before int64) {
	offsets := make(kadm.Offsets)
	offsets.AddOffset(p.Topic, p.Index, max(before, w.span(p).Start), -1)
	deleted, err := w.adm.DeleteRecords(w.t.Context(), offsets)
	must(w.t, errors.Join(err, deleted.Error()))
}

// writer returns a writer whose partitions are always due, and whose files hold so many records of produce.
func (w *world) writer(topic string, perFile int) *Writer {
	writer := NewWriter(w.archive, Config{Topics: func(context.Context) ([]string, error) { return []string{topic}, nil }, Logger: hclog.NewNullLogger()})
	writer.fileBytes = perFile * weight(&log.Record{Value: make([]byte, 16)})
	return writer
}

// catchUp runs rounds until no partition has more, and returns why partitions have failed.
func (w *world) catchUp(writer *Writer) error {
	for writer.round(w.t.Context(), w.Cluster) {
	}
	err := writer.waits()
	for _, s := range writer.Status() {
		err = errors.Join(err, s.Err)
	}
	return err
}

// move archives the topic of a partition, deletes all of that partition in the cluster, and returns what was there.
func (w *world) move(p log.Partition, perFile int) []log.Record {
	w.t.Helper()
	records := w.fetchAll(w.client, p)
	must(w.t, w.catchUp(w.writer(p.Topic, perFile)))
	w.expire(p, w.span(p).End)
	return records
}

func (w *world) fetchAll(from log.Cluster, p log.Partition) (all []log.Record) {
	w.t.Helper()
	spans, err := from.Spans(w.t.Context(), p.Topic)
	must(w.t, err)
	for at := spans[p].Start; at < spans[p].End; {
		records, next, err := from.Fetch(w.t.Context(), p, at, 1<<20)
		must(w.t, err)
		all, at = append(all, records...), next
	}
	return all
}

// position returns the one after a record, or at offset 0.
func (w *world) position(p log.Partition, after *log.Record) log.Position {
	topics, err := w.Describe(w.t.Context(), p.Topic)
	must(w.t, err)
	pos := log.Position{Partition: p, TopicID: topics[p.Topic].ID}
	if after != nil {
		pos.Offset, pos.Last = after.Offset+1, after.Hash(new(crdt.Hasher))
	}
	return pos
}

func (w *world) chain(p log.Partition) chain { return w.archive.chain(p, w.position(p, nil).TopicID) }

// names returns the first offsets of a partition's files.
func (w *world) names(p log.Partition) []int64 {
	list, err := w.archive.store.index(w.t.Context(), w.chain(p).prefix)
	must(w.t, err)
	all, err := list(w.t.Context(), 0, pageSize)
	must(w.t, err)
	return all
}

// replace gives a file another content, or deletes it for nil. It returns the old one.
func (w *world) replace(p log.Partition, from int64, content []byte) []byte {
	ctx, key := w.t.Context(), w.chain(p).key(from)
	old, _ := w.files.read(ctx, key)
	must(w.t, w.files.Delete(ctx, []string{key}))
	if content != nil {
		must(w.t, w.files.create(ctx, key, content))
	}
	return old
}

func (w *world) consumer(positions ...log.Position) log.Consumer {
	w.t.Helper()
	c, err := w.Open(hclog.NewNullLogger())
	must(w.t, err)
	w.t.Cleanup(c.Close)
	must(w.t, errors.Join(c.Assign(w.t.Context(), positions...)...))
	return c
}

// sameRecords compares by hash, which tells null from empty.
func sameRecords(t testing.TB, got, want []log.Record) {
	t.Helper()
	var h crdt.Hasher
	if !slices.EqualFunc(got, want, func(a, b log.Record) bool { return a.Hash(&h) == b.Hash(&h) }) {
		t.Fatalf("got %d records, want %d:\n%.600s\n%.600s", len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

func wantRead(t *testing.T, c log.Consumer, want []log.Record) {
	t.Helper()
	sameRecords(t, logtest.Read(t, c, len(want)), want)
}

// upTo returns the timestamps from 1 to n.
func upTo(n int) (timestamps []int64) {
	for i := range n {
		timestamps = append(timestamps, int64(i+1))
	}
	return timestamps
}

func openFolder(t testing.TB) *Archive {
	a, err := Open(t.Context(), t.TempDir()+string(os.PathSeparator), "east")
	must(t, err)
	return a
}
