package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newKafka(t *testing.T) (*Opener, []string) {
	t.Helper()
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: b.Addrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	if _, err := client.CreateTopic(t.Context(), "out", 1, 1, nil); err != nil {
		t.Fatal(err)
	}
	return NewOpener(client, hclog.NewNullLogger()), b.Addrs()
}

func spec(t *testing.T, topics ...string) emit.Spec {
	t.Helper()
	j, err := job.LoadJob("job", []byte(`{name: surge, window: {tumbling: 1s},
  sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	s := emit.Spec{Deployment: "test", Stage: j.Last(), Generation: crdt.GenerationID{15: 7}, Shard: 3, Epoch: 65537}
	for _, topic := range topics {
		s.Sinks = append(s.Sinks, sinks.KafkaSink{Topic: topic})
	}
	return s
}

func open(t *testing.T, k *Opener, s emit.Spec) emit.Outlet {
	t.Helper()
	o, err := k.Open(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

// held returns the versions that a repair finds in a sink's topic, without their sums.
func held(t *testing.T, k *Opener, s emit.Spec) (versions []emit.Held) {
	t.Helper()
	target, err := k.Read(t.Context(), s)
	succeeds(t, err)
	defer target.Close()
	succeeds(t, target.Scan(t.Context(), crdt.MinTime, func(h *emit.Held) error {
		versions = append(versions, emit.Held{Row: *h.Clone(), Epoch: h.Epoch})
		return nil
	}))
	return versions
}

func row(k int) []rows.Row {
	return []rows.Row{{End: 1000, KeyValues: []crdt.Value{crdt.Int(int64(k))}, Values: []crdt.Value{crdt.Int(2)}, Revision: 2, Complete: true}}
}

// Consumers and brokers outlive an upgrade.
func TestRecordsAndTransactionalIDsKeepTheirReleasedForm(t *testing.T) {
	k, addrs := newKafka(t)
	s := spec(t, "out")
	s.Tag = "-0a"
	if s.ID() != "watershed-test-00000000000000000000000000000007-0a-3" {
		t.Errorf("the transactional id is %s", s.ID())
	}
	o := open(t, k, s)
	if err := errors.Join(o.Write(t.Context(), row(1)), o.Commit(t.Context(), "cursor")); err != nil {
		t.Fatal(err)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	fetched := cl.PollFetches(t.Context())
	if err := fetched.Err(); err != nil {
		t.Fatal(err)
	}
	m := fetched.Records()[0]
	got := fmt.Sprintf("%s %s %s", m.Topic, m.Key, m.Value)
	for _, h := range m.Headers {
		got += fmt.Sprintf(" %s=%s", h.Key, h.Value)
	}
	const want = `out {"k":1} {"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:01Z","key":{"k":1},"n":2,` +
		`"revision":2,"complete":true} job=surge generation=00000000000000000000000000000007 epoch=65537`
	if got != want {
		t.Errorf("the record is\n%s\nwant\n%s", got, want)
	}
}

// A region whose state is an old copy reads what its sinks have: the rows of all transactions that stand, not one by one.
func TestRowsAreReadBack(t *testing.T) {
	k, _ := newKafka(t)
	s := spec(t, "out")
	const rows = 50
	for i := range rows + 1 {
		s.Shard = uint32(i % 2)
		o := open(t, k, s)
		err := o.Write(t.Context(), row(i))
		if err == nil && i != rows/2 { // that one is taken back
			err = o.Commit(t.Context(), "cursor")
		}
		if o.Close(); err != nil {
			t.Fatal(err)
		}
	}
	found := map[int64]int{}
	for _, h := range held(t, k, s) {
		if h.End == 1000 && h.Epoch == 65537 && h.Revision == 2 && h.Complete && !h.Guessed {
			found[h.KeyValues[0].Int()]++
		}
	}
	if len(found) != rows || found[0] != 1 || found[rows/2] != 0 || found[rows] != 1 {
		t.Errorf("%d rows are found, want %d: %v", len(found), rows, found)
	}
	records, next, err := k.cluster.Fetch(t.Context(), log.Partition{Topic: "out"}, 0, 1<<20)
	if err != nil || len(records) != rows || next < 2*rows {
		t.Errorf("one question brings %d rows up to offset %d, %v", len(records), next, err)
	}
}

// Outlets hold nothing that another one has to wait for, not even in the middle of a transaction.
func TestAnyNumberOfOutletsSend(t *testing.T) {
	k, _ := newKafka(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, outlets := spec(t, "out"), make([]emit.Outlet, 150)
	for i := range outlets {
		s.Shard = uint32(i)
		o, err := k.Open(ctx, s)
		if err != nil {
			t.Fatalf("outlet %d: %v", i, err)
		}
		defer o.Close()
		if outlets[i] = o; o.Write(ctx, row(i)) != nil {
			t.Fatalf("outlet %d does not take a row", i)
		}
	}
	var all errgroup.Group
	for _, o := range outlets {
		all.Go(func() error { return o.Commit(ctx, "1") })
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
	if rows := len(held(t, k, s)); rows != len(outlets) {
		t.Errorf("the topic has %d rows of %d outlets", rows, len(outlets))
	}
}

func TestAShardWritesToItsOwnPartition(t *testing.T) {
	k, _ := newKafka(t)
	s := spec(t)
	s.Sinks = []sinks.Sink{sinks.KafkaSink{Topic: "wide", PartitionBy: "shard"}}
	if _, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), "wide", int32(s.Shard)+1, 1, nil); err != nil {
		t.Fatal(err)
	}
	o, rows := open(t, k, s), slices.Concat(row(1), row(2), row(3), row(4), row(5), row(6))
	if err := errors.Join(o.Write(t.Context(), rows), o.Commit(t.Context(), "1")); err != nil {
		t.Fatal(err)
	}
	own := log.Partition{Topic: "wide", Index: int32(s.Shard)}
	if spans, err := k.cluster.Spans(t.Context(), "wide"); err != nil || spans[own].End < int64(len(rows)) {
		t.Errorf("the partitions hold %v, %v", spans, err)
	}
	s.Shard++
	if _, err := k.Open(t.Context(), s); !errors.Is(err, emit.ErrShape) || !strings.Contains(err.Error(), "has no partition 4") {
		t.Errorf("a shard without a partition: %v", err)
	}
}
