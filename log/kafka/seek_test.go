package kafka_test

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

func testSeek(t *testing.T, c *cluster) {
	topic, now := c.topic(t, 2), time.Now().UnixMilli()
	for _, batch := range [][]int64{{10, 50, 20}, {30, 40}, {70, 60}} {
		var messages []log.Message
		for _, stamp := range batch {
			messages = append(messages, log.Message{Topic: topic, Value: []byte("x"), Timestamp: now + stamp})
		}
		check(t, "produce", c.producer(t).Produce(t.Context(), messages))
	}
	for stamp, want := range map[int64]int64{-now - 2: 0, 10: 0, 11: 1, 40: 1, 51: 5, 70: 5, 71: 7} {
		found, err := c.client.Seek(t.Context(), topic, now+stamp)
		check(t, "seek", err)
		if len(found) != 2 || found[log.Partition{Topic: topic}] != want || found[log.Partition{Topic: topic, Index: 1}] != 0 {
			t.Errorf("at %d: %v, want %d", stamp, found, want)
		}
	}
}

func testSmallPollsTakeTurns(t *testing.T, c *cluster) {
	const batches, each = 8, 50
	topic, producer := c.topic(t, 2), c.producer(t)
	for i := range int32(2 * batches) {
		var messages []log.Message
		for range each {
			messages = append(messages, log.Message{Topic: topic, Partition: i % 2, Value: []byte("x")})
		}
		check(t, "produce", producer.Produce(t.Context(), messages))
	}
	r := c.reader(t, kafka.ConsumerConfig{})
	for _, err := range r.Assign(t.Context(), log.Position{Partition: log.Partition{Topic: topic}}, log.Position{Partition: log.Partition{Topic: topic, Index: 1}}) {
		check(t, "assign", err)
	}
	var read [2]int
	for max(read[0], read[1]) < batches*each {
		polled, err := r.Poll(t.Context(), 2)
		check(t, "poll", err)
		for _, b := range polled {
			check(t, "read", b.Err)
			for _, record := range b.Records {
				if record.Offset != int64(read[b.Index]) {
					t.Fatalf("%s: offset %d came in place of %d", b.Partition, record.Offset, read[b.Index])
				}
				read[b.Index]++
			}
		}
	}
	if min(read[0], read[1]) < batches*each/2 {
		t.Errorf("one partition was read to its end long before the other: %v", read)
	}
}
