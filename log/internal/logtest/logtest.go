// Package logtest checks the contract of a log.Cluster. It assumes only what that interface promises: offsets may have gaps, and
// the tests of Transactors are skipped for a cluster that has none.
package logtest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Fixture is a Cluster, together with what applications and operators do to it. Its own methods fail the test on an error, and
// return when their effect can be seen. They should not use the code under test.
type Fixture interface {
	log.Cluster
	// CreateTopic creates a topic, also one that was deleted a moment ago.
	CreateTopic(t *testing.T, name string, partitions int32)
	DeleteTopic(t *testing.T, name string)
	// DeleteRecords removes what lies below an offset of partition 0, as retention does.
	DeleteRecords(t *testing.T, topic string, before int64)
	// Produce writes messages outside any transaction.
	Produce(t *testing.T, messages []log.Message)
	// Begin writes values to partition 0 in a transaction, which stays open until end is called.
	Begin(t *testing.T, topic string, values ...string) (end func(commit bool))
	// Committed returns the committed values of a topic, sorted.
	Committed(t *testing.T, topic string) []string
}

// Storer is a Fixture whose cluster has no room for some of a message, such as repeated headers or a producer's timestamp.
type Storer interface {
	// Stores returns what the cluster keeps of a message. It checks the timestamp that the message was read with.
	Stores(t *testing.T, m log.Message, timestamp int64) log.Message
}

// contractTest is one promise of the contract.
type contractTest struct {
	name string
	test func(*testing.T, cluster)
}

// Run checks the whole contract, in parallel subtests. Each calls connect once, and uses topics that are named after it.
func Run(t *testing.T, connect func(*testing.T) Fixture) {
	RunReaders(t, connect)
	RunTransactors(t, connect)
}

// RunReaders is Run for the part of the contract that is about reading.
func RunReaders(t *testing.T, connect func(*testing.T) Fixture) {
	run(t, connect, consumerTests)
	run(t, connect, checkTests)
}

// RunTransactors is Run for the part of the contract that is about Transactors.
func RunTransactors(t *testing.T, connect func(*testing.T) Fixture) { run(t, connect, transactorTests) }

func run(t *testing.T, connect func(*testing.T) Fixture, tests []contractTest) {
	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.test(t, cluster{connect(t)})
		})
	}
}

// within bounds each wait for the cluster.
const within = time.Minute

// cluster adds the steps that many tests share.
type cluster struct{ Fixture }

// notInTopics matches what brokers refuse in a topic's name.
var notInTopics = regexp.MustCompile(`[^\w-]`)

// TopicName returns the name of a test's own topic.
func TopicName(t *testing.T) string { return notInTopics.ReplaceAllString(t.Name(), "-") }

// topic creates the test's topic, and returns its first partition.
func (c cluster) topic(t *testing.T, partitions int32) log.Partition {
	t.Helper()
	c.CreateTopic(t, TopicName(t), partitions)
	return log.Partition{Topic: TopicName(t)}
}

// produce writes n records with the values prefix0, prefix1 and so on. It returns all records that the partition holds then.
func (c cluster) produce(t *testing.T, p log.Partition, prefix string, n int) []log.Record {
	t.Helper()
	messages := make([]log.Message, n)
	for i := range messages {
		messages[i] = log.Message{Topic: p.Topic, Value: fmt.Appendf(nil, "%s%d", prefix, i), Timestamp: 1000 + int64(i)}
	}
	c.Produce(t, messages)
	return c.records(t, p)
}

func (c cluster) span(t *testing.T, p log.Partition) log.Span {
	t.Helper()
	spans, err := c.Spans(t.Context(), p.Topic)
	must(t, "list spans", err)
	return spans[p]
}

// records fetches a partition up to its committed end.
func (c cluster) records(t *testing.T, p log.Partition) (all []log.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	span := c.span(t, p)
	for at := span.Start; at < span.End; {
		records, next, err := c.Fetch(ctx, p, at, 1<<20)
		must(t, "fetch", err)
		all, at = append(all, records...), next
	}
	return all
}

// first returns the position at which a partition begins now.
func (c cluster) first(t *testing.T, p log.Partition) log.Position {
	t.Helper()
	topics, err := c.Describe(t.Context(), p.Topic)
	if err != nil || topics[p.Topic].ID == (log.TopicID{}) {
		t.Fatalf("describe %s: %+v, %v", p.Topic, topics, err)
	}
	return log.Position{Partition: p, TopicID: topics[p.Topic].ID, Offset: c.span(t, p).Start}
}

// after returns the position of a consumer that has read a record.
func (c cluster) after(t *testing.T, p log.Partition, r log.Record) log.Position {
	t.Helper()
	pos := c.first(t, p)
	pos.Offset, pos.Last = r.Offset+1, r.Hash(new(crdt.Hasher))
	return pos
}

// consumer returns a consumer that reads from positions.
func (c cluster) consumer(t *testing.T, positions ...log.Position) log.Consumer {
	t.Helper()
	r, err := c.Open(Logger(t))
	must(t, "open a consumer", err)
	t.Cleanup(r.Close)
	must(t, "assign", errors.Join(r.Assign(t.Context(), positions...)...))
	return r
}

// wantUnfit demands that Check and Assign both refuse a position for a reason.
func (c cluster) wantUnfit(t *testing.T, pos log.Position, why error) {
	t.Helper()
	checked := make(chan error, 1)
	go func() { // a cluster may take a while before it believes a proof
		_, err := c.Check(t.Context(), pos)
		checked <- err
	}()
	wantErr(t, c.consumer(t).Assign(t.Context(), pos)[0], why)
	wantErr(t, <-checked, why)
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func wantErr(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got error %v, want %v", err, want)
	}
}
