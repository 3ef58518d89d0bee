package kafka_test

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// noise returns at least n letters, which Snappy does not shorten, and gzip does by a third.
func noise(n int) string {
	var b strings.Builder
	for b.Len() < n {
		b.WriteString(rand.Text())
	}
	return b.String()
}

func withinAMinute(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestATopicsLimitBoundsARecordAndNoBatch(t *testing.T) {
	withBothProtocols(t, 1, func(t *testing.T, _ *kfake.Cluster, c *cluster) {
		_, err := c.client.CreateTopic(t.Context(), "narrow", 1, 1, map[string]string{"max.message.bytes": "10000"})
		check(t, "create", err)
		values := make([]string, 2000)
		for i := range values {
			values[i] = noise(i % 90)
		}
		values[700] = noise(12_000)
		tr := c.transactor(t, "narrow")
		for some := range slices.Chunk(values, 900) {
			check(t, "write", tr.Write(t.Context(), messages("narrow", some...)))
			check(t, "commit", tr.CommitRecords(t.Context()))
		}
		wantErr(t, tr.Produce(t.Context(), messages("narrow", "fits", noise(30_000))), kerr.MessageTooLarge)
		tr.Close()
		for i, r := range logtest.Read(t, open(t, c.client, beginnings("narrow", 1)...), len(values)) {
			if string(r.Value) != values[i] {
				t.Fatalf("record %d is %q, want %q", i, r.Value, values[i])
			}
		}
	})
}

func TestACopyHasAsMuchRoomAsTheClusterAllows(t *testing.T) {
	fake := fakeCluster(t)
	c := newCluster(t, fake.ListenAddrs())
	original := c.topic(t, 1)
	fake.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
		refusal := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		refusal.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "copy", ErrorCode: kerr.PolicyViolation.Code}}
		return refusal, nil, true
	})
	check(t, "make the copy", c.client.MakeCopy(t.Context(), "copy", original, 1))
	check(t, "write", c.transactor(t, "copy").Produce(t.Context(), messages("copy", noise(3<<20))))
}

func TestAGroupsCommitsAreFoundAlthoughTopicIDsCannotBeResolved(t *testing.T) {
	fake := fakeCluster(t)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	check(t, "commit", c.client.CommitFor(t.Context(), "app", topic, []int64{7}, ""))
	fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		for i := range r.(*kmsg.MetadataRequest).Topics {
			if asked := &r.(*kmsg.MetadataRequest).Topics[i]; asked.Topic == nil {
				asked.TopicID = [16]byte{1}
			}
		}
		return nil, nil, false
	})
	got := newCluster(t, fake.ListenAddrs()).client.Commits(t.Context(), "app")["app"]
	if got.Err != nil || got.Commits[log.Partition{Topic: topic}].Offset != 7 {
		t.Errorf("the commits are %+v, want offset 7", got)
	}
}

func TestABrokerMayLackTopicIDsAndSessions(t *testing.T) {
	offered := kversion.Stable()
	offered.SetMaxKeyVersion(int16(kmsg.Metadata), 9) // the last one without ids
	fake := fakeCluster(t, kfake.MaxVersions(offered))
	refused := make(chan struct{}, 1)
	fake.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		wantsSession := r.(*kmsg.FetchRequest).SessionEpoch >= 0
		if wantsSession && len(refused) == 0 {
			refused <- struct{}{}
		}
		return &kmsg.FetchResponse{Version: r.GetVersion(), ErrorCode: kerr.FetchSessionIDNotFound.Code}, nil, wantsSession
	})
	c, ctx := newCluster(t, fake.ListenAddrs()), withinAMinute(t)
	topic := c.topic(t, 1)
	numbered(t, c.addrs, topic, 1, 0, 1, 50)
	r := open(t, c.cached(t, kafka.CacheConfig{}), beginnings(topic, 1)...)
	check(t, "read the backlog", readNumbered(ctx, r, 1, 0, 1, func() {}))
	<-refused
	numbered(t, c.addrs, topic, 1, 1, 200, 500)
	check(t, "follow", readNumbered(ctx, r, 1, 1, 200, func() {}))
	_, err := c.client.At(ctx, log.Partition{Topic: topic}, 100)
	check(t, "read one", err)
	check(t, "write", c.transactor(t, topic).Produce(ctx, messages(topic, "row")))
}

func TestReadersLearnOfABrokenDisk(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	fake := fakeCluster(t)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	c.produce(t, topic, "r", 2)
	broken := kmsg.FetchResponseTopic{Topic: topic, TopicID: c.topicID(t, topic),
		Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: kerr.KafkaStorageError.Code, PreferredReadReplica: -1}}}
	fake.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return &kmsg.FetchResponse{Version: r.GetVersion(), Topics: []kmsg.FetchResponseTopic{broken}}, nil, true
	})
	ctx, told := withinAMinute(t), make(chan error, 2)
	for _, from := range []log.Readable{c.client, c.cached(t, kafka.CacheConfig{})} {
		r := open(t, from, beginnings(topic, 1)...)
		go func() { told <- readNumbered(ctx, r, 1, 0, 1, func() {}) }()
	}
	wantErr(t, <-told, kerr.KafkaStorageError)
	wantErr(t, <-told, kerr.KafkaStorageError)
}

func TestWritersFollowTheConfiguration(t *testing.T) {
	fake := fakeCluster(t)
	var timeout, codec atomic.Int32
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r := r.(type) {
		case *kmsg.InitProducerIDRequest:
			timeout.Store(r.TransactionTimeoutMillis)
		case *kmsg.ProduceRequest:
			var b kmsg.RecordBatch
			_ = b.ReadFrom(r.Topics[0].Partitions[0].Records) // the broker checks it
			codec.Store(int32(b.Attributes & 7))
		}
		return nil, nil, false
	})
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	for want, name := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		config := kafka.Config{Brokers: c.addrs, Compression: name, WriteConnections: 4, TransactionTimeout: time.Minute}
		client, err := kafka.Dial(t.Context(), config, logtest.Logger(t))
		check(t, "dial", err)
		t.Cleanup(client.Close)
		c.client = client
		check(t, "write", c.transactor(t, name).Produce(t.Context(), messages(topic, strings.Repeat("a", 1000))))
		if int(codec.Load()) != want || timeout.Load() != 60_000 {
			t.Errorf("%s: codec %d, time-out %d ms", name, codec.Load(), timeout.Load())
		}
	}
}
