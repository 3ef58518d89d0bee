package topic

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func counted(window int, k string) rows.Row {
	return emittest.Typed(window, 1, crdt.Text(k), crdt.Int(1))
}

func TestRowsWithASchemaAreReadBack(t *testing.T) {
	for _, format := range []string{"avro", "protobuf"} {
		t.Run(format, func(t *testing.T) {
			emittest.RunReadBack(t, "kafka", emittest.Sink{New: func(t *testing.T) emittest.Target {
				k, _ := newKafka(t)
				withRegistry(t, k)
				return emittest.Target{Sink: "{kafka: {topic: out, from: owner, format: " + format + "}}", Opener: func() emit.Opener { return k }}
			}})
		})
	}
}

func TestARowWithAnotherColumnDiffersThoughItsBytesAreEqual(t *testing.T) {
	for _, format := range []string{"json", "avro", "protobuf"} {
		k, _ := newKafka(t)
		withRegistry(t, k)
		first := counting(t, format, "n")
		succeeds(t, emittest.Send(t, k, first, "1", counted(0, "x")))
		emittest.Compare(t, k, emittest.Successor(first, counting(t, format, "m").Stage), emittest.Verdicts{Different: 1}, counted(0, "x"))
	}
}

// watched is a cluster that tells of each fetch that finds nothing committed.
type watched struct {
	log.Cluster
	stuck func()
}

func (w watched) Fetch(ctx context.Context, p log.Partition, at int64, most int32) ([]log.Record, int64, error) {
	records, next, err := w.Cluster.Fetch(ctx, p, at, most)
	if next == at {
		w.stuck()
	}
	return records, next, err
}

func TestAScanWaitsForTransactionsAndSkipsWhatIsGoneOrForeign(t *testing.T) {
	k, addrs := newKafka(t)
	other, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.TransactionalID("other"))
	succeeds(t, err)
	defer other.Close()
	mine, theirs := counting(t, "json", "n"), counting(t, "json", "n")
	theirs.Stage.Plan.Name = "theirs"
	rows := []rows.Row{counted(0, "x"), counted(1, "x")}
	succeeds(t, emittest.Send(t, k, mine, "1", rows[0]))
	succeeds(t, emittest.Send(t, k, theirs, "1", counted(0, "y")))
	succeeds(t, other.BeginTransaction())
	succeeds(t, other.ProduceSync(t.Context(), &kgo.Record{Topic: "out", Value: []byte("junk")}).FirstErr())
	succeeds(t, emittest.Send(t, k, mine, "2", rows[1]))
	k.cluster = watched{k.cluster, func() { succeeds(t, other.EndTransaction(t.Context(), kgo.TryCommit)) }}
	emittest.Compare(t, k, mine, emittest.Verdicts{Equal: 2}, rows...)

	_, err = kadm.NewClient(other).DeleteRecords(t.Context(), kadm.Offsets{"out": {0: {Topic: "out", At: 2}}})
	succeeds(t, err)
	emittest.Compare(t, k, mine, emittest.Verdicts{Equal: 1, Missing: 1}, rows...)
	mine.Sinks = []sinks.Sink{sinks.KafkaSink{Topic: "none"}}
	emittest.Compare(t, k, mine, emittest.Verdicts{Missing: 2}, rows...)
}

func TestACompactedTopicIsRightToLackAKeysEarlierWindows(t *testing.T) {
	k, _ := newKafka(t)
	_, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), "last", 1, 1, map[string]string{"cleanup.policy": "compact"})
	succeeds(t, err)
	spec := counting(t, "json", "n")
	spec.Sinks = []sinks.Sink{sinks.KafkaSink{Topic: "last"}}
	succeeds(t, emittest.Send(t, k, spec, "1", counted(1, "x")))
	emittest.Compare(t, k, spec, emittest.Verdicts{Excused: 1, Equal: 1, Missing: 2}, counted(0, "x"), counted(1, "x"), counted(2, "x"), counted(0, "y"))
}

func TestOnlyADeniedFetchMakesATopicUnreadable(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "out"))
	succeeds(t, err)
	defer broker.Close()
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: broker.ListenAddrs()}, hclog.NewNullLogger())
	succeeds(t, err)
	defer client.Close()
	k, spec := NewOpener(client, hclog.NewNullLogger()), counting(t, "json", "n")
	succeeds(t, emittest.Send(t, k, spec, "1", counted(0, "x")))
	for refusal, unreadable := range map[*kerr.Error]bool{kerr.TopicAuthorizationFailed: true, kerr.UnknownServerError: false} {
		broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			answer := r.ResponseKind().(*kmsg.FetchResponse)
			answer.Topics = []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: refusal.Code}}}}
			return answer, nil, true
		})
		if _, _, err := emittest.ReadBack(t, k, spec, 0); !errors.Is(err, refusal) || errors.Is(err, emit.ErrUnreadable) != unreadable {
			t.Errorf("%v: the scan returns %v", refusal, err)
		}
	}
}
