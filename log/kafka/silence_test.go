package kafka_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// answers is what a broker answers to a fetch, or to a question about a topic, while it can't send the log's records.
var answers = map[string]struct {
	key    kmsg.Key
	answer func(kmsg.Request) kmsg.Response
}{
	"a quota": {kmsg.Fetch, func(in kmsg.Request) kmsg.Response {
		out := in.ResponseKind().(*kmsg.FetchResponse)
		out.ThrottleMillis = 1
		return out
	}},
	"remote storage that takes long": {kmsg.Fetch, func(in kmsg.Request) kmsg.Response {
		out := in.ResponseKind().(*kmsg.FetchResponse)
		for _, t := range in.(*kmsg.FetchRequest).Topics {
			topic := kmsg.NewFetchResponseTopic()
			topic.Topic, topic.TopicID = t.Topic, t.TopicID
			for _, p := range t.Partitions {
				part := kmsg.NewFetchResponseTopicPartition()
				part.Partition, part.HighWatermark, part.LastStableOffset, part.LogStartOffset = p.Partition, 10, 10, 0
				topic.Partitions = append(topic.Partitions, part)
			}
			out.Topics = append(out.Topics, topic)
		}
		return out
	}},
	"a leader that has not learnt what its remote storage holds": {kmsg.Fetch, func(in kmsg.Request) kmsg.Response {
		out := in.ResponseKind().(*kmsg.FetchResponse)
		for _, t := range in.(*kmsg.FetchRequest).Topics {
			topic := kmsg.NewFetchResponseTopic()
			topic.Topic, topic.TopicID = t.Topic, t.TopicID
			part := kmsg.NewFetchResponseTopicPartition()
			part.Partition, part.ErrorCode = t.Partitions[0].Partition, kerr.OffsetOutOfRange.Code
			topic.Partitions = append(topic.Partitions, part)
			out.Topics = append(out.Topics, topic)
		}
		return out
	}},
	"a broker that has just started": {kmsg.Metadata, func(in kmsg.Request) kmsg.Response {
		out := in.ResponseKind().(*kmsg.MetadataResponse)
		for _, t := range in.(*kmsg.MetadataRequest).Topics {
			topic := kmsg.NewMetadataResponseTopic()
			topic.Topic, topic.ErrorCode = t.Topic, kerr.UnknownTopicOrPartition.Code
			out.Topics = append(out.Topics, topic)
		}
		return out
	}},
}

// An answer without records says nothing about the log: the client asks until records come, and no source stops.
func TestAnEmptyFetchIsRetriedAndStopsNoSource(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	for name, how := range answers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			broker, err := kfake.NewCluster(kfake.NumBrokers(1))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(broker.Close)
			c := newCluster(t, broker.ListenAddrs())
			topic := c.topic(t, 1)
			c.produce(t, topic, "v", 10)
			pos := c.position(t, topic, 5, true)

			var left atomic.Int32
			broker.ControlKey(int16(how.key), func(in kmsg.Request) (kmsg.Response, error, bool) {
				broker.KeepControl()
				if m, ok := in.(*kmsg.MetadataRequest); ok && len(m.Topics) == 0 || left.Add(-1) < 0 {
					return nil, nil, false
				}
				return how.answer(in), nil, true
			})
			left.Store(1)
			for left.Load() > 0 { // what the client knows of topics it asks for again now and then only
				if _, err := c.client.Check(t.Context(), pos); err != nil {
					t.Errorf("after such an answer: %v", err)
				}
			}
			left.Store(1 << 30)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			for err == nil {
				_, err = c.client.Check(ctx, pos)
			}
			if log.Unfit(err) {
				t.Errorf("while nothing else comes: %v", err)
			}
		})
	}
}

// A single answer that a log begins after what was read may be wrong: no source stops because of one answer.
func TestOneAnswerThatALogBeginsLaterStopsNoSource(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	c := newCluster(t, broker.ListenAddrs())
	topic := c.topic(t, 1)
	c.produce(t, topic, "v", 10)
	pos := c.position(t, topic, 5, true)
	pos.Read = 6
	r := c.reader(t, kafka.ConsumerConfig{})
	broker.ControlKey(int16(kmsg.ListOffsets), func(in kmsg.Request) (kmsg.Response, error, bool) { // one question
		out := in.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, asked := range in.(*kmsg.ListOffsetsRequest).Topics {
			topic := kmsg.NewListOffsetsResponseTopic()
			topic.Topic = asked.Topic
			for _, p := range asked.Partitions {
				part := kmsg.NewListOffsetsResponseTopicPartition()
				part.Partition, part.Offset = p.Partition, 8
				topic.Partitions = append(topic.Partitions, part)
			}
			out.Topics = append(out.Topics, topic)
		}
		return out, nil, true
	})
	if err := r.Assign(t.Context(), pos)[0]; err == nil || log.Unfit(err) {
		t.Errorf("after one answer: %v, want an error that stops nothing", err)
	}
	if err := r.Assign(t.Context(), pos)[0]; err != nil {
		t.Errorf("asked again: %v", err)
	}
}
