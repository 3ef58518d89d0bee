package kafka_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
)

// withBothProtocols runs a test on fake brokers of each version of the transaction protocol.
func withBothProtocols(t *testing.T, brokers int, test func(*testing.T, *kfake.Cluster, *cluster)) {
	for i, versions := range []*kversion.Versions{kversion.V3_9_0(), kversion.Stable()} {
		t.Run(fmt.Sprint("protocol ", i+1), func(t *testing.T) {
			fake, err := kfake.NewCluster(kfake.NumBrokers(brokers), kfake.MaxVersions(versions))
			check(t, "start brokers", err)
			t.Cleanup(fake.Close)
			test(t, fake, newCluster(t, fake.ListenAddrs()))
		})
	}
}

// A broker that has forgotten a producer refuses its next batch. A new epoch would be accepted, but aborts the transaction's earlier records.
func TestARefusedBatchFailsItsTransaction(t *testing.T) {
	withBothProtocols(t, 1, func(t *testing.T, fake *kfake.Cluster, c *cluster) {
		topic := c.topic(t, 1)
		for _, refusal := range []*kerr.Error{kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerIDMapping} {
			tr := c.transactor(t, topic)
			check(t, "a cursor alone", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "before"}))
			tr.PrefetchCursor(t.Context(), log.Cursor{Topic: topic, Text: "after"})
			check(t, "produce", tr.Produce(t.Context(), messages(topic, "accepted")))
			fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
				asked, answer := r.(*kmsg.ProduceRequest).Topics[0], r.ResponseKind().(*kmsg.ProduceResponse)
				answer.Topics = []kmsg.ProduceResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID,
					Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: refusal.Code, LogStartOffset: 1000}}}}
				return answer, nil, true
			})
			wantErr(t, tr.Produce(t.Context(), messages(topic, "refused")), refusal)
			wantErr(t, tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "after"}), refusal)
			tr.Close()
			c.wantOutput(t, c.transactor(t, topic), topic, "before")
		}
	})
}

func TestAWriterFollowsLeadersThatMove(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	withBothProtocols(t, 3, func(t *testing.T, fake *kfake.Cluster, c *cluster) {
		topic := c.topic(t, 3)
		tr := c.transactor(t, topic)
		var want []string
		for round := range int32(3) {
			for p := range int32(3) {
				check(t, "move", fake.MoveTopicPartition(topic, p, (p+round*p)%3))
				want = append(want, fmt.Sprint(round, p))
				check(t, "queue", tr.Write(t.Context(), []log.Message{{Topic: topic, Partition: p, Value: []byte(want[len(want)-1])}}))
			}
			check(t, "produce", tr.Produce(t.Context(), nil))
		}
		check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}))
		c.wantOutput(t, tr, topic, "1", want...)
	})
}

func TestABatchIsSentAgainOverANewConnection(t *testing.T) {
	withBothProtocols(t, 1, func(t *testing.T, fake *kfake.Cluster, c *cluster) {
		topic := c.topic(t, 1)
		tr := c.transactor(t, topic)
		check(t, "produce", tr.Produce(t.Context(), messages(topic, "a")))
		fake.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, errors.New("cut"), true })
		check(t, "commit", errors.Join(tr.Write(t.Context(), messages(topic, "b")), tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"})))
		c.wantOutput(t, tr, topic, "1", "a", "b")
	})
}

func TestATopicThatHangsLeavesConnectionsToOthers(t *testing.T) {
	const connections, writers = 4, 12
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.MaxVersions(kversion.V3_9_0()), kfake.SeedTopics(1, "hangs", "works"))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	c.client.ShareOnly(connections)
	var announced, hung atomic.Int32
	allAnnounced, healed := make(chan struct{}), make(chan struct{})
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r := r.(type) {
		case *kmsg.AddPartitionsToTxnRequest:
			if announced.Add(1) == writers {
				close(allAnnounced)
			}
		case *kmsg.ProduceRequest:
			if r.Topics[0].Topic == "hangs" {
				hung.Add(1)
				fake.SleepControl(func() { <-healed })
			}
		}
		return nil, nil, false
	})
	write := func(topic string) *errgroup.Group {
		ctx := t.Context()
		all := new(errgroup.Group)
		for i := range writers {
			tr := c.transactor(t, fmt.Sprint(topic, i))
			all.Go(func() error {
				return errors.Join(tr.Write(ctx, messages(topic, fmt.Sprint(i))), tr.Commit(ctx, log.Cursor{Topic: topic, Text: "1"}))
			})
		}
		return all
	}
	hanging := write("hangs")
	<-allAnnounced
	if err := write("works").Wait(); err != nil {
		t.Errorf("beside the topic that hangs: %v", err)
	}
	// A request that hangs is given up after some seconds, so the other topic would get through in the end anyway.
	if n := hung.Load(); n >= connections {
		t.Errorf("the other topic was written only after %d requests had hung, with %d connections", n, connections)
	}
	close(healed)
	check(t, "after the topic has healed", hanging.Wait())
	if a, b := c.committed(t, "hangs"), c.committed(t, "works"); len(a) != writers || !slices.Equal(a, b) {
		t.Errorf("the topics have %q and %q", a, b)
	}
}

// Earlier releases wrote with the library's producer. Keys must stay in their partitions, and records keep every part.
func testTransactorWritesAsTheLibrary(t *testing.T, c *cluster) {
	const partitions, records = 5, 9000 // several flights
	ours := c.topic(t, partitions)
	theirs := ours + "-library"
	_, err := c.client.CreateTopic(t.Context(), theirs, partitions, 1, nil)
	check(t, "make a topic", err)
	library, err := kgo.NewClient(kgo.SeedBrokers(c.addrs...), kgo.DefaultProduceTopic(theirs))
	check(t, "make a producer", err)
	defer library.Close()
	tr, rng := c.transactor(t, ours), rand.New(rand.NewPCG(3, 4))
	for range records {
		r := anyRecord(rng)
		r.Key = append([]byte{}, r.Key...) // without one, the partition is left to chance
		m := log.Message{Topic: ours, Partition: log.AnyPartition, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			m.Headers = append(m.Headers, crdt.Header{Key: h.Key, Value: h.Value})
		}
		check(t, "queue", tr.Write(t.Context(), []log.Message{m}))
		library.Produce(t.Context(), r, nil)
	}
	check(t, "commit", errors.Join(tr.CommitRecords(t.Context()), library.Flush(t.Context())))
	spans, err := c.client.Spans(t.Context(), theirs)
	check(t, "list ends", err)
	read := func(p log.Partition, n int64) (all []log.Record) {
		for at := int64(0); int64(len(all)) < n; {
			some, next, err := c.client.Fetch(t.Context(), p, at, 1<<20)
			check(t, "read", err)
			all, at = append(all, some...), next
		}
		return all
	}
	for p, span := range spans {
		if !reflect.DeepEqual(read(log.Partition{Topic: ours, Index: p.Index}, span.End), read(p, span.End)) {
			t.Errorf("partition %d differs from the library's", p.Index)
		}
	}
}

// During an upgrade, a shard moves between nodes that write with the library's producer and nodes that don't.
func testTransactorFencesTheLibrary(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	library := func(value string) *kgo.Client {
		cl, err := kgo.NewClient(kgo.SeedBrokers(c.addrs...), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic))
		check(t, "make a producer", err)
		t.Cleanup(cl.Close)
		check(t, "produce", errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()))
		return cl
	}
	first := library("first")
	second := c.transactor(t, topic)
	if first.EndTransaction(t.Context(), kgo.TryCommit) == nil {
		t.Error("the library's producer commits after it was fenced")
	}
	check(t, "produce", second.Produce(t.Context(), messages(topic, "second")))
	third := library("third")
	wantErr(t, second.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}), log.ErrFenced)
	second.Close()
	check(t, "commit", third.EndTransaction(t.Context(), kgo.TryCommit))
	c.wantOutput(t, c.transactor(t, topic), topic, "", "third")
}

// Records that went with a deleted topic must not count as committed.
func testTransactorOfAReplacedTopic(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	check(t, "produce", tr.Produce(t.Context(), messages(topic, "gone")))
	c.deleteTopic(t, topic)
	c.topic(t, 1)
	if errors.Join(tr.Produce(t.Context(), messages(topic, "kept")), tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"})) == nil {
		t.Error("a transaction is committed without its first record")
	}
}
