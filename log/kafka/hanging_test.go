package kafka_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/log"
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
