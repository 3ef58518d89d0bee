package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// cluster is what the tests run on: a broker, a client of this package, and one of the library for what this package can't
// do (transactions, deletions).
type cluster struct {
	addrs  []string
	client *kafka.Client
	raw    *kgo.Client
	adm    *kadm.Client
}

func newCluster(t *testing.T, addrs []string) *cluster {
	t.Helper()
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: addrs}, logtest.Logger(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	raw, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(raw.Close)
	return &cluster{addrs: addrs, client: client, raw: raw, adm: kadm.NewClient(raw)}
}

// topic creates a topic for the test.
func (c *cluster) topic(t *testing.T, partitions int32) string {
	t.Helper()
	name := logtest.TopicName(t)
	made, err := c.client.CreateTopic(t.Context(), name, partitions, 1, nil)
	if err != nil || !made {
		t.Fatalf("make topic %s: made %v, %v", name, made, err)
	}
	c.awaitLeaders(t, name)
	return name
}

// awaitLeaders waits until a new topic's partitions answer. A broker describes a topic a moment before it leads them.
func (c *cluster) awaitLeaders(t *testing.T, topic string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		_, err := c.client.Spans(ctx, topic)
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("topic %s has no leaders: %v", topic, err)
		}
	}
}

func (c *cluster) producer(t *testing.T) *kafka.Producer {
	t.Helper()
	p, err := kafka.NewProducer(c.client, kafka.ProducerConfig{}, logtest.Logger(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func (c *cluster) reader(t *testing.T, config kafka.ConsumerConfig) *kafka.Consumer {
	t.Helper()
	r, err := kafka.NewConsumer(c.client, config, logtest.Logger(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

// produce writes n records to partition 0, with the values prefix0, prefix1, ...
func (c *cluster) produce(t *testing.T, topic, prefix string, n int) {
	t.Helper()
	messages := make([]log.Message, n)
	for i := range messages {
		messages[i] = log.Message{Topic: topic, Value: fmt.Appendf(nil, "%s%d", prefix, i), Timestamp: 1000 + int64(i)}
	}
	if err := c.producer(t).Produce(t.Context(), messages); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) topicID(t *testing.T, topic string) log.TopicID {
	t.Helper()
	d, err := c.client.Describe(t.Context(), topic)
	if err != nil || d[topic].ID == (log.TopicID{}) {
		t.Fatalf("describe %s: %+v, %v", topic, d, err)
	}
	return d[topic].ID
}

// position returns the position of offset in partition 0 of topic, with the hash of the record before it if hashed.
func (c *cluster) position(t *testing.T, topic string, offset int64, hashed bool) log.Position {
	t.Helper()
	p := log.Partition{Topic: topic}
	pos := log.Position{Partition: p, TopicID: c.topicID(t, topic), Offset: offset}
	if hashed {
		r, err := c.client.At(t.Context(), p, offset-1)
		if err != nil {
			t.Fatal(err)
		}
		pos.Last = r.Hash(new(crdt.Hasher))
	}
	return pos
}

func wantErr(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got error %v, want %v", err, want)
	}
}

func (c *cluster) deleteRecords(t *testing.T, topic string, before int64) {
	t.Helper()
	offsets := make(kadm.Offsets)
	offsets.AddOffset(topic, 0, before, -1)
	resp, err := c.adm.DeleteRecords(t.Context(), offsets)
	if err == nil {
		err = resp.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) deleteTopic(t *testing.T, topic string) {
	t.Helper()
	if _, err := c.adm.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}
