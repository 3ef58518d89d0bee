package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// fixture is a cluster as the contract wants it.
type fixture struct {
	log.Cluster
	c *cluster
}

func connect(addrs []string) func(*testing.T) logtest.Fixture {
	return func(t *testing.T) logtest.Fixture {
		c := newCluster(t, addrs)
		return fixture{c.client, c}
	}
}

func connectCached(addrs []string) func(*testing.T) logtest.Fixture {
	return func(t *testing.T) logtest.Fixture {
		c := newCluster(t, addrs)
		return fixture{c.cached(t, kafka.CacheConfig{MissingAfter: time.Second}), c}
	}
}

// Open is the cluster's, but believes sooner that a topic is missing.
func (f fixture) Open(logger hclog.Logger) (log.Consumer, error) {
	if cached, ok := f.Cluster.(*kafka.Cached); ok {
		return cached.Open(logger)
	}
	return kafka.NewConsumer(f.c.client, kafka.ConsumerConfig{MissingAfter: time.Second}, logger)
}

// CreateTopic waits until the broker tells the new topic's id: until then it appends records to a deleted one of that name.
func (f fixture) CreateTopic(t *testing.T, name string, partitions int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	made, err := f.c.adm.CreateTopic(ctx, partitions, 1, nil, name)
	for errors.Is(err, kerr.TopicAlreadyExists) { // the cluster is still deleting it
		made, err = f.c.adm.CreateTopic(ctx, partitions, 1, nil, name)
	}
	check(t, "make a topic", err)
	for {
		found, err := f.c.client.Describe(ctx, name)
		check(t, "wait for the topic", ctx.Err())
		if err == nil && found[name].Refused == nil && found[name].ID == log.TopicID(made.ID) {
			f.c.awaitLeaders(t, name)
			return
		}
	}
}

func (f fixture) DeleteTopic(t *testing.T, name string) { f.c.deleteTopic(t, name) }

func (f fixture) DeleteRecords(t *testing.T, topic string, before int64) {
	f.c.deleteRecords(t, topic, before)
}

func (f fixture) Produce(t *testing.T, messages []log.Message) {
	t.Helper()
	check(t, "produce", f.c.producer(t).Produce(t.Context(), messages))
}

func (f fixture) Committed(t *testing.T, topic string) []string { return f.c.committed(t, topic) }

func (f fixture) Begin(t *testing.T, topic string, values ...string) func(commit bool) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(f.c.addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.TransactionalID(fmt.Sprint(t.Name(), values)))
	check(t, "make a producer", err)
	t.Cleanup(cl.Close)
	check(t, "begin", cl.BeginTransaction())
	for _, v := range values {
		check(t, "produce", cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
	}
	return func(commit bool) {
		check(t, "end", cl.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
		for { // the transaction ends before its marker is in the partition
			stable, err := f.c.adm.ListCommittedOffsets(t.Context(), topic)
			check(t, "list stable ends", err)
			ends, err := f.c.adm.ListEndOffsets(t.Context(), topic)
			check(t, "list ends", err)
			if stable[topic][0].Offset == ends[topic][0].Offset {
				return
			}
		}
	}
}

// kafkaOnly lists what every broker must pass beyond the contract of a log.Cluster.
var kafkaOnly = []struct {
	name string
	test func(*testing.T, *cluster)
}{
	{"a single record by its offset", testAt},
	{"markers and aborted records are no records", testAtAGap},
	{"records that go while reading stop the partition", testRecordsGoWhileReading},
	{"large batches are read as the library reads them", testLargeBatches},
	{"polls and buffers are bounded", testBounds},
	{"many readers fetch each record once", testFetchedOnce},
	{"readers of backlogs stay within the memory", testBacklogsWithinMemory},
	{"a search finds the first record at or after a time", testSeek},
	{"small polls take turns among partitions", testSmallPollsTakeTurns},
	{"compaction is told, and lag is shown", testAdmin},
	{"a refused message leaves the producer working", testProduceRefused},
	{"a cancelled call leaves the producer working", testProduceCancelled},
	{"cursors apart show no lag", testCursorsApart},
	{"a writer takes large records", testTransactorTakesLargeRecords},
	{"a writer writes the records that the library would", testTransactorWritesAsTheLibrary},
	{"a writer and a producer of the library fence each other", testTransactorFencesTheLibrary},
	{"a writer of a topic that is made again fails", testTransactorOfAReplacedTopic},
}

func testContract(t *testing.T, addrs []string) {
	logtest.Run(t, connect(addrs))
	t.Run("cached", func(t *testing.T) {
		t.Parallel()
		logtest.RunReaders(t, connectCached(addrs))
	})
	for _, c := range kafkaOnly {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.test(t, newCluster(t, addrs))
		})
	}
}

func TestTheEmbeddedBrokerKeepsTheLogContract(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	b, err := embedded.Start(embedded.Config{})
	check(t, "start a broker", err)
	t.Cleanup(b.Close)
	testContract(t, b.Addrs())
}

func TestARealBrokerKeepsTheLogContract(t *testing.T) {
	b := realBroker(t, t.TempDir(), map[string]string{"log.retention.ms": "-1"}) // the records' times are of 1970
	testContract(t, []string{b.Addr()})
}
