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
	"github.com/watershed-db/watershed/log/internal/logtest"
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
	got := logtest.Read(t, r, 1)
	if _, bypassed := r.Held(); bypassed == 0 {
		t.Error("no batch has bypassed the client")
	}
	got = append(got, logtest.Read(t, r, len(want)-len(got))...)
	if !slices.EqualFunc(got, want, func(a, b log.Record) bool { return reflect.DeepEqual(a, b) }) {
		t.Errorf("the reader's %d records differ from the library's %d", len(got), len(want))
	}

	// The cache gives the same, lent or copied, also if a response is more than its memory allows.
	for _, memory := range []int64{64 << 10, 16 << 20} {
		cached := c.cached(t, kafka.CacheConfig{Memory: memory})
		for _, r := range []log.Consumer{open(t, cached, c.position(t, topic, from, true)), slow{open(t, cached, c.position(t, topic, from, true))}} {
			if got := logtest.Read(t, r, len(want)); !reflect.DeepEqual(got, want) {
				t.Errorf("the %d records of a %T in %d bytes differ from the library's %d", len(got), r, memory, len(want))
			}
			r.Close()
		}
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

func testAt(t *testing.T, c *cluster) {
	topic := c.topic(t, 2)
	c.produce(t, topic, "v", 100)
	p := log.Partition{Topic: topic}
	for _, at := range []int64{0, 50, 99} {
		r, err := c.client.At(t.Context(), p, at)
		if err != nil {
			t.Fatal(err)
		}
		if r.Offset != at || string(r.Value) != fmt.Sprintf("v%d", at) || r.Timestamp != 1000+at {
			t.Errorf("at %d: got %+v", at, r)
		}
	}
	_, err := c.client.At(t.Context(), p, 101)
	wantErr(t, err, log.ErrTruncated)
	_, err = c.client.At(t.Context(), log.Partition{Topic: topic, Index: 2}, 0)
	wantErr(t, err, log.ErrUnknownTopic)
	_, err = c.client.At(t.Context(), log.Partition{Topic: topic + "-none"}, 0)
	wantErr(t, err, log.ErrUnknownTopic)
	c.deleteRecords(t, topic, 50)
	_, err = c.client.At(t.Context(), p, 49)
	wantErr(t, err, log.ErrRecordsGone)
}

func testAtAGap(t *testing.T, c *cluster) {
	topic, f := c.topic(t, 1), fixture{c.client, c}
	f.Begin(t, topic, "a", "b")(true)  // 0, 1, marker 2
	f.Begin(t, topic, "x", "y")(false) // 3, 4, marker 5
	f.Begin(t, topic, "c")(true)       // 6, marker 7
	c.produce(t, topic, "d", 1)        // 8
	for _, gap := range []int64{2, 3, 5, 7} {
		_, err := c.client.At(t.Context(), log.Partition{Topic: topic}, gap)
		wantErr(t, err, log.ErrNoRecord)
	}
}

func testRecordsGoWhileReading(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	p := log.Partition{Topic: topic}
	c.produce(t, topic, "v", 10)
	r := c.reader(t, kafka.ConsumerConfig{})
	if err := r.Assign(t.Context(), c.position(t, topic, 0, false))[0]; err != nil {
		t.Fatal(err)
	}
	logtest.Read(t, r, 10)
	// A fetch that was in progress at the pause may bring the new records before they are deleted. Then there is no gap.
	for next := int64(10); ; next += 10 {
		r.Pause(p)
		c.produce(t, topic, "w", 10)
		c.deleteRecords(t, topic, next+5)
		r.Resume(p)
		got, err := logtest.Poll(t, r, 10)
		n := len(got)
		if n == 10 && err == nil {
			continue
		}
		wantErr(t, err, log.ErrDoubtful)
		if n != 0 || len(r.Partitions()) != 0 {
			t.Errorf("%d records came over the hole; %v still assigned", n, r.Partitions())
		}
		wantErr(t, r.Assign(t.Context(), log.Position{Partition: p, Offset: next})[0], log.ErrRecordsGone)
		return
	}
}

func testBounds(t *testing.T, c *cluster) {
	topic := c.topic(t, 1)
	const n, size = 400, 10_000
	p := c.producer(t)
	for range n / 100 {
		messages := make([]log.Message, 100)
		for i := range messages {
			v := make([]byte, size)
			for j := range v { // does not compress
				v[j] = byte((i*size+j)*2654435761>>7) ^ byte(j*j>>3)
			}
			messages[i] = log.Message{Topic: topic, Value: v}
		}
		if err := p.Produce(t.Context(), messages); err != nil {
			t.Fatal(err)
		}
	}
	const fetch = 256 << 10
	r := c.reader(t, kafka.ConsumerConfig{MaxBytes: fetch, MaxPartitionBytes: fetch})
	if err := r.Assign(t.Context(), c.position(t, topic, 0, false))[0]; err != nil {
		t.Fatal(err)
	}
	for got := 0; got < n; {
		batches, err := r.Poll(t.Context(), 7)
		if err != nil {
			t.Fatal(err)
		}
		one := 0
		for _, b := range batches {
			one += len(b.Records)
		}
		if got += one; one > 7 {
			t.Fatalf("a poll brought %d records, want at most 7", one)
		}
		// Two fetches of this size, or two batches that are larger.
		if client, bypassed := r.Held(); client+bypassed > 3<<20 {
			t.Fatalf("%d bytes are held", client+bypassed)
		}
	}
}
