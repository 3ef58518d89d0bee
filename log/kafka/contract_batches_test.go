package kafka_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// testLargeBatches writes large and small batches with every compression, in transactions of which some are aborted. A reader that
// begins within a batch must return what Client.Fetch does, which leaves all decoding to the library.
func testLargeBatches(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	p, rng := log.Partition{Topic: topic}, rand.New(rand.NewPCG(1, 2))
	committed := 0
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
		kgo.ZstdCompression()} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(c.addrs...), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(),
			kgo.TransactionalID(fmt.Sprint(topic, i)), kgo.DefaultProduceTopic(topic))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		for j, n := range []int{700, 300, 2, 500} {
			if err := cl.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			for range n {
				cl.Produce(t.Context(), anyRecord(rng), nil)
			}
			if err := cl.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := cl.EndTransaction(t.Context(), j != 1); err != nil {
				t.Fatal(err)
			}
			if j != 1 {
				committed += n
			}
		}
	}
	const from = 123
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var want []log.Record
	for at := int64(from); len(want) < committed-from; { // the last marker may still be on its way
		records, next, err := c.client.Fetch(ctx, p, at, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		want, at = append(want, records...), next
	}

	r := c.reader(t, kafka.ConsumerConfig{MaxBytes: 150 << 10})
	if err := r.Assign(t.Context(), c.position(t, topic, from, true))[0]; err != nil {
		t.Fatal(err)
	}
	got := readUntil(t, r, 1)
	if _, bypassed := r.Held(); bypassed == 0 {
		t.Error("no batch has bypassed the client")
	}
	got = append(got, readUntil(t, r, len(want)-len(got))...)
	if !slices.EqualFunc(got, want, func(a, b log.Record) bool { return reflect.DeepEqual(a, b) }) {
		t.Errorf("the reader's %d records differ from the library's %d", len(got), len(want))
	}
}

func anyRecord(rng *rand.Rand) *kgo.Record {
	part := func() []byte {
		switch rng.IntN(8) {
		case 0:
			return nil
		case 1:
			return []byte{}
		}
		return fmt.Appendf(nil, "%x %0*d", rng.Uint64(), rng.IntN(150), rng.Uint64())
	}
	r := &kgo.Record{Key: part(), Value: part(), Timestamp: time.Now().Add(-time.Duration(rng.IntN(1e5)) * time.Millisecond)}
	for range rng.IntN(3) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: []string{"", "trace", "b"}[rng.IntN(3)], Value: part()})
	}
	return r
}
