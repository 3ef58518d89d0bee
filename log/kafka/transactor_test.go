package kafka_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

func (c *cluster) transactor(t *testing.T, id string) *kafka.Transactor {
	t.Helper()
	tr, err := kafka.NewTransactor(t.Context(), c.client, id, logtest.Logger(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tr.Close)
	return tr
}

// committed returns the values that a consumer of committed records finds, sorted.
func (c *cluster) committed(t *testing.T, topic string) (values []string) {
	t.Helper()
	ends, err := c.adm.ListEndOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	from, left := map[int32]kgo.Offset{}, 0
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			from[o.Partition] = kgo.NewOffset().AtStart()
			left++
		}
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.addrs...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for ctx := withinAMinute(t); left > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				values = append(values, string(r.Value))
			}
			if end, _ := ends.Lookup(topic, r.Partition); r.Offset+1 == end.Offset {
				left--
			}
		})
	}
	slices.Sort(values)
	return values
}

func messages(topic string, values ...string) (list []log.Message) {
	for _, v := range values {
		list = append(list, log.Message{Topic: topic, Partition: log.AnyPartition, Key: []byte(v), Value: []byte(v)})
	}
	return list
}

func check(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func (c *cluster) wantOutput(t *testing.T, tr *kafka.Transactor, topic, cursor string, values ...string) {
	t.Helper()
	found, err := cursorsOf(t, tr)
	if err != nil || found[topic] != cursor {
		t.Errorf("the cursors are %q (%v), want %q", found, err, cursor)
	}
	if got := c.committed(t, topic); !slices.Equal(got, values) {
		t.Errorf("committed are %q, want %q", got, values)
	}
}

// With an early cursor, nothing is left to do after the records but to end the transaction.
func TestAnEarlyCursorLeavesOnlyEndTxnAfterTheRecords(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 4)
	tr := c.transactor(t, topic)
	check(t, "a first transaction", errors.Join(tr.Produce(t.Context(), messages(topic, "a")), tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"})))
	want, requests := []kmsg.Key{kmsg.TxnOffsetCommit, kmsg.Produce, kmsg.EndTxn}, make(chan kmsg.Key, 100)
	for _, key := range want {
		fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
			requests <- key
			return nil, nil, false
		})
	}
	tr.PrefetchCursor(t.Context(), log.Cursor{Topic: topic, Text: "2"})
	got := []kmsg.Key{<-requests} // before any record
	check(t, "commit", errors.Join(tr.Write(t.Context(), messages(topic, "b", "c")), tr.Write(t.Context(), messages(topic, "d", "e")),
		tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "2"})))
	for len(requests) > 0 {
		got = append(got, <-requests)
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("the requests are %v, want %v", got, want)
	}
}

// The topic alone decides how large a record may be. A large record does not hold up smaller ones that go to other topics with
// it.
func testTransactorTakesLargeRecords(t *testing.T, c *cluster) {
	usual := c.topic(t, 1)
	large := usual + "-large"
	_, err := c.client.CreateTopic(t.Context(), large, 1, 1, map[string]string{"max.message.bytes": strconv.Itoa(3 << 20)})
	check(t, "make a topic", err)
	random := rand.NewChaCha8([32]byte{}) // so that it can't be compressed
	list, committed := make([]log.Message, 2000), 0
	for i := range list {
		list[i] = log.Message{Topic: usual, Value: make([]byte, 1000)}
		if i%1000 == 500 {
			list[i] = log.Message{Topic: large, Value: make([]byte, 2<<20)}
		}
		_, _ = random.Read(list[i].Value) // never fails
	}
	tr := c.transactor(t, usual)
	check(t, "produce", tr.Produce(t.Context(), list))
	check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: usual, Text: "1"}))
	for _, topic := range []string{large, usual} {
		committed += len(c.committed(t, topic))
	}
	if committed != len(list) {
		t.Errorf("%d of %d records are committed", committed, len(list))
	}
}

// Whichever request of a commit fails, and whether or not the cluster had executed it, the records exist exactly if the cursor
// does.
func TestAFailedCommitLeavesRecordsExactlyIfItLeavesTheCursor(t *testing.T) {
	for order, early := range map[string]bool{"cursor last": false, "cursor first": true} {
		t.Run("protocol 1, "+order, func(t *testing.T) {
			failAnywhere(t, kversion.V3_9_0(), early, kmsg.AddPartitionsToTxn, kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn)
		})
		t.Run("protocol 2, "+order, func(t *testing.T) {
			failAnywhere(t, kversion.Stable(), early, kmsg.Produce, kmsg.TxnOffsetCommit, kmsg.EndTxn)
		})
	}
}

// failAnywhere fails each of the requests that a transaction takes with a broker of some versions.
func failAnywhere(t *testing.T, versions *kversion.Versions, early bool, requests ...kmsg.Key) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.MaxVersions(versions))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	for _, key := range []kmsg.Key{kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn} {
		if !slices.Contains(requests, key) {
			fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
				t.Errorf("%s was sent, which this broker does not need", key.Name())
				return nil, nil, false
			})
		}
	}
	for _, key := range requests {
		for _, fault := range []*kerr.Error{kerr.UnknownServerError, kerr.RequestTimedOut} {
			t.Run(key.Name()+" "+fault.Message, func(t *testing.T) {
				topic := c.topic(t, 2)
				tr := c.transactor(t, topic)
				check(t, "produce", tr.Produce(t.Context(), messages(topic, "a")))
				check(t, "commit", tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "1"}))
				of := kfake.Fault{Keys: []kmsg.Key{key}, TxnID: topic, Err: fault}
				if key == kmsg.Produce {
					of.Topic, of.TxnID = topic, ""
				}
				hit := fake.Fault(of)
				if early {
					tr.PrefetchCursor(t.Context(), log.Cursor{Topic: topic, Text: "2"})
				}
				failed := tr.Produce(t.Context(), messages(topic, "b"))
				if failed == nil {
					failed = tr.Commit(t.Context(), log.Cursor{Topic: topic, Text: "2"})
				}
				if hit.Hits() == 0 {
					t.Error("the fault was not met")
				}
				hit.Remove()
				tr.Close()
				tr = c.transactor(t, topic)
				found, err := cursorsOf(t, tr)
				check(t, "read the cursor", err)
				want := []string{"a"}
				if found[topic] == "2" {
					want = append(want, "b")
				} else if failed == nil {
					t.Errorf("a commit that was said to stand has left cursor %q", found)
				}
				c.wantOutput(t, tr, topic, found[topic], want...)
			})
		}
	}
}

// A coordinator that does not answer delays a writer only as long as allowed, and one that refuses the writer says so.
func TestAHungCoordinatorTimesOutAndARefusalIsReported(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, "start a broker", err)
	t.Cleanup(fake.Close)
	c := newCluster(t, fake.ListenAddrs())
	topic := c.topic(t, 1)
	tr := c.transactor(t, topic)
	check(t, "produce", tr.Produce(t.Context(), messages(topic, "a")))
	fake.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return nil, nil, true
	})
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := tr.Commit(short, log.Cursor{Topic: topic, Text: "1"}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a commit that is not answered: %v", err)
	}
	tr.Close()
	fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, TxnID: topic, Err: kerr.TransactionalIDAuthorizationFailed})
	if _, err := kafka.NewTransactor(t.Context(), c.client, topic, logtest.Logger(t)); !errors.Is(err, kafka.ErrRefused) {
		t.Errorf("a writer that may not: %v", err)
	}
}
