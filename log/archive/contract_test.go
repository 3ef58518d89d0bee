package archive

import (
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	real "github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
	"github.com/watershed-db/watershed/log/kafka"
)

// fixture is a log as the contract wants it. Until it has a consumer, all that is produced is archived, a record to a file,
// and the cluster keeps only the last.
type fixture struct {
	*world
	opened atomic.Bool
}

func (f *fixture) Open(logger hclog.Logger) (log.Consumer, error) {
	f.opened.Store(true)
	return f.world.Open(logger)
}

func (f *fixture) CreateTopic(_ *testing.T, name string, partitions int32) {
	f.createTopic(name, partitions)
}

func (f *fixture) DeleteTopic(_ *testing.T, name string) { f.deleteTopic(name) }

func (f *fixture) DeleteRecords(_ *testing.T, topic string, before int64) {
	p := log.Partition{Topic: topic}
	f.expire(p, before)
	for _, from := range f.names(p) {
		if from < before {
			f.replace(p, from, nil)
		}
	}
}

func (f *fixture) Produce(t *testing.T, messages []log.Message) {
	producer, err := kafka.NewProducer(f.client, kafka.ProducerConfig{}, hclog.NewNullLogger())
	must(t, err)
	defer producer.Close()
	must(t, producer.Produce(t.Context(), messages))
	if !f.opened.Load() {
		p := log.Partition{Topic: messages[0].Topic}
		must(t, f.catchUp(f.writer(p.Topic, 0)))
		f.expire(p, f.span(p).End-1)
	}
}

func (f *fixture) Begin(_ *testing.T, topic string, values ...string) func(commit bool) {
	return f.begin(topic, values...)
}

func (f *fixture) Committed(t *testing.T, _ string) []string {
	t.Fatal("only the tests of writers ask for it")
	return nil
}

func testContract(t *testing.T, addrs []string) {
	logtest.RunReaders(t, func(t *testing.T) logtest.Fixture { return &fixture{world: connect(t, addrs)} })
}

func TestAnArchivedLogKeepsTheLogContract(t *testing.T) {
	long.Test(t, "Kafka takes its time to prove that a log does not fit")
	t.Parallel()
	testContract(t, startBroker(t))
}

func TestAnArchivedLogKeepsTheLogContractOnRealKafka(t *testing.T) {
	if !real.Asked() {
		t.Skipf("real brokers are not asked for: set %s=1", real.FlagEnv)
	}
	if ok, reason := real.Available(); !ok {
		leftout.Skip(t, "real Kafka", reason)
	}
	b, err := real.Start(t.Context(), real.Options{DataDir: t.TempDir(), Properties: map[string]string{"log.retention.ms": "-1"}}) // the records' times are of 1970
	must(t, err)
	t.Cleanup(b.Kill)
	testContract(t, []string{b.Addr()})
}
