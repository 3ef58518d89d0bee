package kafka_test

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

func testProduceRefused(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	p := c.producer(t)
	err := p.Produce(t.Context(), []log.Message{
		{Topic: topic, Value: []byte("good")}, {Topic: topic, Value: make([]byte, 40<<20)}})
	if err == nil {
		t.Fatal("40 MiB were taken")
	}
	if err := p.Produce(t.Context(), []log.Message{{Topic: topic, Partition: 7, Value: []byte("x")}}); err == nil {
		t.Error("a partition that does not exist took a record")
	}
	if err := p.Produce(t.Context(), []log.Message{{Topic: topic, Value: []byte("after")}}); err != nil {
		t.Fatal(err)
	}
	r := c.reader(t, kafka.ConsumerConfig{})
	if err := r.Assign(t.Context(), c.position(t, topic, 0, false))[0]; err != nil {
		t.Fatal(err)
	}
	got := logtest.Read(t, r, 2)
	if string(got[0].Value) != "good" || string(got[1].Value) != "after" {
		t.Errorf("got %q, %q", got[0].Value, got[1].Value)
	}
}

func testProduceCancelled(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	p := c.producer(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	wantErr(t, p.Produce(ctx, []log.Message{{Topic: topic, Value: []byte("never")}}), context.Canceled)
	if err := p.Produce(t.Context(), []log.Message{{Topic: topic, Value: []byte("after")}}); err != nil {
		t.Fatal(err)
	}
	p.Close()
	if err := p.Produce(t.Context(), []log.Message{{Topic: topic}}); err == nil {
		t.Error("a closed producer took a record")
	}
}
