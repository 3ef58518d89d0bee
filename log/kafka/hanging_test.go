package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// hang makes the broker say once that the last batch of a topic is in an open transaction. It returns the outcomes of the transactions
// that end from then on.
func hang(fake *kfake.Cluster, topic string, last *kmsg.RecordBatch) (outcomes chan bool) {
	fake.ControlKey(int16(kmsg.DescribeProducers), func(in kmsg.Request) (kmsg.Response, error, bool) {
		out := in.ResponseKind().(*kmsg.DescribeProducersResponse)
		producers := []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: last.ProducerID, ProducerEpoch: int32(last.ProducerEpoch)}}
		out.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: topic, Partitions: []kmsg.DescribeProducersResponseTopicPartition{{ActiveProducers: producers}}}}
		return out, nil, true
	})
	outcomes = make(chan bool, 4)
	fake.ControlKey(int16(kmsg.EndTxn), func(in kmsg.Request) (kmsg.Response, error, bool) {
		outcomes <- in.(*kmsg.EndTxnRequest).Commit
		return nil, nil, false
	})
	return outcomes
}

func TestAHangingTransactionEndsAsItWasDecided(t *testing.T) {
	for _, committed := range []bool{false, true} {
		t.Run(fmt.Sprint("committed ", committed), func(t *testing.T) {
			fake := fakeCluster(t)
			c := newCluster(t, fake.ListenAddrs())
			topic, last := c.topic(t, 1), new(kmsg.RecordBatch)
			fake.ControlKey(int16(kmsg.Produce), func(in kmsg.Request) (kmsg.Response, error, bool) {
				_ = last.ReadFrom(in.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
				return nil, nil, false
			})
			cursor, want := log.Cursor{Topic: topic, Text: "1"}, []string{"a", "c"}
			first := c.transactor(t, topic)
			check(t, "write", errors.Join(first.Write(t.Context(), messages(topic, "a")), first.Commit(t.Context(), cursor),
				first.Produce(t.Context(), messages(topic, "b"))))
			if committed {
				check(t, "commit", first.Commit(t.Context(), cursor))
				want = []string{"a", "b", "c"}
			}
			second := c.transactor(t, topic)
			outcomes := hang(fake, topic, last)
			check(t, "end what hangs", second.EndHanging(t.Context(), topic))
			if len(outcomes) != 1 || <-outcomes != committed {
				t.Error("no marker was written, or the wrong one")
			}
			check(t, "go on", errors.Join(second.Write(t.Context(), messages(topic, "c")), second.Commit(t.Context(), cursor)))
			if got := c.committed(t, topic); !slices.Equal(got, want) {
				t.Errorf("the topic has %q", got)
			}
		})
	}
}

func TestAnIdleWriterCommitsWhatHangsWhenABrokerReturns(t *testing.T) {
	fake := fakeCluster(t)
	c := newCluster(t, fake.ListenAddrs())
	topic, last := c.topic(t, 1), new(kmsg.RecordBatch)
	fake.ControlKey(int16(kmsg.Produce), func(in kmsg.Request) (kmsg.Response, error, bool) {
		_ = last.ReadFrom(in.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
		return nil, nil, false
	})
	cursor, writer := log.Cursor{Topic: topic, Text: "1"}, c.transactor(t, topic)
	check(t, "write", errors.Join(writer.Write(t.Context(), messages(topic, "a")), writer.Commit(t.Context(), cursor)))
	outcomes := hang(fake, topic, last)
	c.client.NoteReturn()
	select {
	case committed := <-outcomes:
		if !committed {
			t.Error("the transaction was aborted")
		}
	case <-withinAMinute(t).Done():
		t.Fatal("no marker was written")
	}
	check(t, "go on", errors.Join(writer.Write(t.Context(), messages(topic, "b")), writer.Commit(t.Context(), cursor)))
	if got := c.committed(t, topic); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the topic has %q", got)
	}
}

func TestAHangingCursorIsCommittedOnlyIfTheCoordinatorSaysSo(t *testing.T) {
	for state, want := range map[string]int{"CompleteCommit": 1, "Ongoing": 0, "CompleteAbort": 0, "Empty": 0} {
		t.Run(state, func(t *testing.T) {
			fake := fakeCluster(t)
			c := newCluster(t, fake.ListenAddrs())
			topic := c.topic(t, 1)
			first := c.transactor(t, topic)
			check(t, "write", errors.Join(first.Write(t.Context(), messages(topic, "a")), first.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"})))
			described, err := c.adm.DescribeTransactions(t.Context(), topic)
			check(t, "describe", err)
			fake.ControlKey(int16(kmsg.DescribeTransactions), func(in kmsg.Request) (kmsg.Response, error, bool) {
				out := in.ResponseKind().(*kmsg.DescribeTransactionsResponse)
				out.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{
					{TransactionalID: topic, State: state, ProducerID: described[topic].ProducerID, ProducerEpoch: described[topic].ProducerEpoch}}
				return out, nil, true
			})
			second, id := c.transactor(t, topic), c.topicID(t, topic)
			fake.ControlKey(int16(kmsg.OffsetFetch), func(in kmsg.Request) (kmsg.Response, error, bool) {
				out := in.ResponseKind().(*kmsg.OffsetFetchResponse)
				unstable := []kmsg.OffsetFetchResponseGroupTopicPartition{{ErrorCode: kerr.UnstableOffsetCommit.Code}}
				out.Groups = []kmsg.OffsetFetchResponseGroup{{Group: topic, Topics: []kmsg.OffsetFetchResponseGroupTopic{
					{Topic: topic, TopicID: id, Partitions: unstable}}}}
				return out, nil, true
			})
			outcomes := hang(fake, topic, new(kmsg.RecordBatch))
			cursors, err := cursorsOf(t, second)
			if err != nil || cursors[topic] != "1" || len(outcomes) != want || want > 0 && !<-outcomes {
				t.Errorf("cursors %v, error %v, %d markers; want %d commits", cursors, err, len(outcomes), want)
			}
		})
	}
}

// Kafka responds to a commit before it writes the markers, and a lone broker that is killed in between may never write them.
func TestCommitsSurviveTheKillOfARealBroker(t *testing.T) {
	b := realBroker(t, t.TempDir(), nil)
	c := newCluster(t, []string{b.Addr()})
	const writers = 16
	topics, all := make([]string, writers), make([]*kafka.Transactor, writers)
	for i := range writers {
		topics[i] = fmt.Sprint("topic-", i)
		_, err := c.client.CreateTopic(t.Context(), topics[i], 1, 1, nil)
		check(t, "create", err)
		all[i] = c.transactor(t, topics[i])
		check(t, "write", errors.Join(all[i].Write(t.Context(), messages(topics[i], "a")), all[i].Commit(t.Context(), log.Cursor{Topic: topics[i], Text: "a"})))
		all[i].PrefetchCursor(t.Context(), log.Cursor{Topic: topics[i], Text: "b"})
		check(t, "write", all[i].Produce(t.Context(), messages(topics[i], "b")))
	}
	committing, stop := context.WithCancel(t.Context())
	defer stop()
	kill := sync.OnceFunc(func() { b.Kill(); stop() })
	outcomes := lists.Concurrently(topics, func(topic string) error {
		defer kill()
		return all[slices.Index(topics, topic)].Commit(committing, log.Cursor{Topic: topic, Text: "b"})
	})
	dies := func(i int) bool { return i%2 == 0 }
	for i, writer := range all {
		if dies(i) {
			writer.Close()
		}
	}
	if err := c.client.Ping(withinAMinute(t)); err == nil {
		t.Fatal("the killed broker responds")
	}
	check(t, "restart", b.Restart(t.Context()))
	for ctx := withinAMinute(t); c.client.Ping(ctx) != nil; { // a node's readers do that
		check(t, "reach the broker", ctx.Err())
	}
	for i, topic := range topics {
		c.awaitLeaders(t, topic)
		want := []string{"a", "b"}
		if outcomes[i] != nil || dies(i) { // its successor learns the outcome
			next := c.transactor(t, topic)
			cursors, err := cursorsOf(t, next)
			check(t, "take over", errors.Join(err, next.EndHanging(t.Context(), topic)))
			if outcomes[i] != nil && cursors[topic] == "a" {
				want = want[:1]
			}
		}
		if got := c.committed(t, topic); !slices.Equal(got, want) {
			t.Errorf("after the outcome %v, the topic has %q, want %q", outcomes[i], got, want)
		}
	}
}

func TestAWriterGoesOnIfBrokersDoNotListProducers(t *testing.T) {
	old := kversion.Stable()
	old.SetMaxKeyVersion(int16(kmsg.DescribeProducers), -1)
	denies := fakeCluster(t)
	denies.ControlKey(int16(kmsg.DescribeProducers), func(in kmsg.Request) (kmsg.Response, error, bool) {
		out := in.ResponseKind().(*kmsg.DescribeProducersResponse)
		denied := []kmsg.DescribeProducersResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		out.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: in.(*kmsg.DescribeProducersRequest).Topics[0].Topic, Partitions: denied}}
		return out, nil, true
	})
	for _, fake := range []*kfake.Cluster{denies, fakeCluster(t, kfake.MaxVersions(old))} {
		c := newCluster(t, fake.ListenAddrs())
		topic := c.topic(t, 1)
		c.transactor(t, topic)
		second := c.transactor(t, topic)
		check(t, "write", errors.Join(second.EndHanging(t.Context(), topic), second.Write(t.Context(), messages(topic, "a")),
			second.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"})))
	}
}
