//go:build !nopulsar

package pulsar

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/offsets"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
)

var rides = log.Partition{Topic: "rides"}

// withRides returns a fixture with that topic.
func withRides(t *testing.T) *fixture {
	t.Parallel()
	f := newFixture(t)
	f.CreateTopic(t, rides.Topic, 1)
	return f
}

// send writes the values from..to-1 in batches of a size.
func (f *fixture) send(t testing.TB, from, to int, batch uint) {
	t.Helper()
	p := f.producer(t, rides.Topic, pulsar.ProducerOptions{BatchingMaxMessages: batch, BatchingMaxPublishDelay: time.Hour, SendTimeout: -1})
	defer p.Close()
	for i := from; i < to; i++ {
		p.SendAsync(t.Context(), &pulsar.ProducerMessage{Payload: fmt.Append(nil, i)}, func(_ pulsar.MessageID, _ *pulsar.ProducerMessage, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	must(t, p.FlushWithCtx(t.Context()))
}

func follow(t testing.TB, from log.Readable, pos log.Position) log.Consumer {
	t.Helper()
	r, err := from.Open(testLogger(t))
	must(t, err)
	t.Cleanup(r.Close)
	must(t, r.Assign(t.Context(), pos)[0])
	return r
}

func after(r log.Record) log.Position {
	return log.Position{Partition: rides, Offset: r.Offset + 1, Last: r.Hash(new(crdt.Hasher))}
}

func wantValues(t *testing.T, got []log.Record, from, to int) {
	t.Helper()
	for i, r := range got {
		if string(r.Value) != fmt.Sprint(from+i) {
			t.Fatalf("record %d is %.20q, want %d", i, r.Value, from+i)
		}
	}
	if len(got) != to-from {
		t.Fatalf("%d records were read, want %d", len(got), to-from)
	}
}

func TestReadingResumesWithinBatchesAlsoOfTransactions(t *testing.T) {
	f := withRides(t)
	f.send(t, 0, 4, 2)
	f.Begin(t, rides.Topic, "4", "5", "6")(true)
	f.Begin(t, rides.Topic, "x", "y")(false)
	f.send(t, 7, 10, 3)
	records := logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 10)
	wantValues(t, records, 0, 10)
	for i, r := range records[:9] {
		wantValues(t, logtest.Read(t, follow(t, f, after(r)), 9-i), i+1, 10)
	}
}

func TestALogOfAbortedMessagesIsReadToItsEnd(t *testing.T) {
	f := withRides(t)
	f.Begin(t, rides.Topic, "x", "y")(false)
	if records, next, err := f.Fetch(t.Context(), rides, 0, 1); err != nil || len(records) > 0 || next != offsets.OfEntry(2) {
		t.Errorf("%d records come before %d: %v", len(records), next, err)
	}
}

func TestAnUnloadedTopicIsReadOnWithoutGapOrRepeat(t *testing.T) {
	f := withRides(t)
	f.send(t, 0, 6000, 70)
	r := follow(t, f, log.Position{Partition: rides})
	var records []log.Record
	for range 3 {
		records = append(records, logtest.Read(t, r, 10)...)
		f.do(t, http.MethodPut, "rides-partition-0/unload", "")
	}
	f.send(t, 6000, 6100, 70)
	wantValues(t, append(records, logtest.Read(t, r, 6100-len(records))...), 0, 6100)
}

// A time to live moves a reader in the same way.
func TestAReaderThatTheBrokerMovesLosesNothing(t *testing.T) {
	f := withRides(t)
	f.send(t, 0, 50_000, 100)
	r := follow(t, f, log.Position{Partition: rides})
	f.broker.Do(t, http.MethodPost, "namespaces/"+f.namespace+"/clearBacklog", "")
	f.send(t, 50_000, 50_001, 1)
	var records []log.Record
	for len(records) == 0 || string(records[len(records)-1].Value) != "50000" {
		records = append(records, logtest.Read(t, r, 1)...)
	}
	wantValues(t, records, 0, 50_001)
}

func TestRetentionThatOvertakesAReaderStopsIt(t *testing.T) {
	f := withRides(t)
	f.send(t, 0, 50_000, 100)
	f.do(t, http.MethodPut, "rides-partition-0/unload", "")
	f.send(t, 50_000, 50_001, 1)
	r := follow(t, f, log.Position{Partition: rides})
	f.DeleteRecords(t, rides.Topic, offsets.OfEntry(50_000))
	records, stopped := logtest.Poll(t, r, 50_001)
	wantValues(t, records, 0, min(len(records), 49_999))
	if _, err := f.Check(t.Context(), after(records[len(records)-1])); !errors.Is(stopped, log.ErrDoubtful) || !errors.Is(err, log.ErrRecordsGone) {
		t.Errorf("the partition stopped with %v, and its check says %v", stopped, err)
	}
}

// The broker can't show such entries, so their indexes are searched.
func TestChunksAndLongPropertiesAreReadFromAnyPosition(t *testing.T) {
	f := withRides(t)
	p := f.producer(t, rides.Topic, pulsar.ProducerOptions{DisableBatching: true, EnableChunking: true, ChunkMaxMessageSize: 1000, CompressionType: pulsar.ZSTD})
	defer p.Close()
	plain := f.producer(t, rides.Topic, pulsar.ProducerOptions{DisableBatching: true})
	defer plain.Close()
	large := make([]byte, 12_000)
	rand.Read(large)
	_, err := plain.Send(t.Context(), &pulsar.ProducerMessage{Payload: large, Properties: map[string]string{"long": strings.Repeat("x", 20_000)}})
	must(t, err)
	for range 3 {
		_, err := p.Send(t.Context(), &pulsar.ProducerMessage{Payload: large})
		must(t, err)
	}
	records := logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 4)
	for i, r := range records[:3] {
		if next := logtest.Read(t, follow(t, f, after(r)), 1)[0]; next.Offset != records[i+1].Offset || !bytes.Equal(next.Value, large) {
			t.Errorf("after record %d comes one of %d bytes at %d, want that at %d", i, len(next.Value), next.Offset, records[i+1].Offset)
		}
	}
	if spans, err := f.Spans(t.Context(), rides.Topic); err != nil || spans[rides] != (log.Span{End: records[3].Offset + offsets.PerEntry}) {
		t.Errorf("the span is %v, and the last record at %d: %v", spans, records[3].Offset, err)
	}
}

// The library takes such a message for damaged.
func TestAnEmptyMessageAtTheEndIsARecord(t *testing.T) {
	f := withRides(t)
	f.Produce(t, []log.Message{{Topic: rides.Topic, Value: []byte("0")}, {Topic: rides.Topic, Key: []byte("k"), Value: []byte{}}})
	if r := logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 2)[1]; string(r.Key) != "k" || r.Value == nil || len(r.Value) > 0 {
		t.Errorf("the second record is %+v", r)
	}
}

func TestATopicThatCannotBeASourceIsRefusedWithWhatToDo(t *testing.T) {
	f := withRides(t)
	f.broker.Do(t, http.MethodPost, "namespaces/"+f.namespace+"/retention", `{"retentionTimeInMinutes":0,"retentionSizeInMB":0}`)
	eventually(t, "the topic is refused", func() bool {
		found, err := f.Describe(t.Context(), rides.Topic)
		must(t, err)
		why := found[rides.Topic].Refused
		return errors.Is(why, errors.ErrUnsupported) && strings.Contains(why.Error(), "set-retention "+f.namespace)
	})
}

func TestATopicWithoutPartitionsIsItsPartitionZero(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.do(t, http.MethodPut, rides.Topic, "")
	w, err := f.NewWriter(t.Context(), rides.Topic)
	must(t, err)
	defer w.Close()
	must(t, w.Produce(t.Context(), []log.Message{{Value: []byte("0")}, {Value: []byte("1")}}))
	wantValues(t, logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 2), 0, 2)
	if names, err := f.Names(t.Context()); err != nil || !slices.Contains(names, rides.Topic) {
		t.Errorf("the topics are %q: %v", names, err)
	}
}

func TestTheRightToConsumeIsEnoughOverTLS(t *testing.T) {
	f := withRides(t)
	f.send(t, 0, 10, 3)
	f.broker.Do(t, http.MethodPost, "namespaces/"+f.namespace+"/permissions/reader", `["consume"]`)
	url, adminURL, ca := f.broker.Secure()
	token := filepath.Join(t.TempDir(), "token")
	config := Config{URL: url + "/" + f.namespace, AdminURL: adminURL, Token: log.Secret("file:" + token), CA: log.Secret("file:" + ca)}

	must(t, os.WriteFile(token, []byte(f.broker.Token("stranger")), 0o600))
	if _, err := Dial(t.Context(), config, testLogger(t)); !forbidden(err) || strings.Contains(err.Error(), f.broker.Token("stranger")) {
		t.Errorf("a role without rights gets %v", err)
	}
	must(t, os.WriteFile(token, []byte(f.broker.Token("reader")), 0o600))
	c := dial(t, config)
	if found, err := c.Describe(t.Context(), rides.Topic); err != nil || found[rides.Topic].Partitions != 1 {
		t.Fatalf("the topic is %+v: %v", found, err)
	}
	records := logtest.Read(t, follow(t, c, log.Position{Partition: rides}), 10)
	wantValues(t, logtest.Read(t, follow(t, c, after(records[4])), 5), 5, 10)

	config.CA = ""
	if _, err := Dial(t.Context(), config, testLogger(t)); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a broker of an unknown authority gives %v", err)
	}
}

// manyBrokersEnv, set to 1, adds the tests that start a second broker.
const manyBrokersEnv = "WATERSHED_PULSAR_MANY"

func another(t *testing.T, settings ...string) *fixture {
	if realpulsar.Need(t); os.Getenv(manyBrokersEnv) != "1" {
		t.Skipf("it starts another broker: set %s=1", manyBrokersEnv)
	}
	b, err := realpulsar.Start(settings...)
	must(t, err)
	t.Cleanup(b.Close)
	return &fixture{broker: b, namespace: "public/default", Client: dial(t, Config{URL: b.URL(), AdminURL: b.AdminURL()})}
}

func TestATopicWithoutAnIndexIsRefusedWithWhatToDo(t *testing.T) {
	f := another(t, "brokerEntryMetadataInterceptors=", "transactionCoordinatorEnabled=false")
	f.CreateTopic(t, rides.Topic, 1)
	f.send(t, 0, 1, 1)
	if found, err := f.Describe(t.Context(), rides.Topic); err != nil || !errors.Is(found[rides.Topic].Refused, errNoIndex) {
		t.Errorf("the topic is %+v: %v", found, err)
	}
}

// The other cluster has no transactions, as brokers have by default.
func TestEachClusterReadsOnlyItsOwnMessagesOfAReplicatedTopic(t *testing.T) {
	there := another(t, "clusterName=other", "transactionCoordinatorEnabled=false")
	here := newFixture(t)
	here.namespace, there.namespace = "geo/rides", "geo/rides"
	for f, other := range map[*fixture]*fixture{here: there, there: here} {
		name := map[*fixture]string{here: "standalone", there: "other"}[other]
		f.broker.Do(t, http.MethodPut, "clusters/"+name, fmt.Sprintf(`{"serviceUrl":%q,"brokerServiceUrl":%q}`, other.broker.AdminURL(), other.broker.URL()))
		f.broker.Do(t, http.MethodPut, "tenants/geo", `{"allowedClusters":["standalone","other"]}`)
		f.broker.Do(t, http.MethodPut, "namespaces/geo/rides", `{"replication_clusters":["standalone","other"]}`)
		f.Client = dial(t, Config{URL: f.broker.URL() + "/geo/rides", AdminURL: f.broker.AdminURL()})
	}
	for _, f := range []*fixture{here, there} {
		_, err := f.Client.CreateTopic(t.Context(), rides.Topic, 1)
		must(t, err)
	}
	here.send(t, 0, 10, 3)
	there.send(t, 100, 110, 3)
	for f, from := range map[*fixture]int{here: 0, there: 100} {
		eventually(t, "the messages are replicated", func() bool { return len(f.Committed(t, rides.Topic)) >= 20 })
		spans, err := f.Spans(t.Context(), rides.Topic)
		must(t, err)
		var records []log.Record
		for at := int64(0); at < spans[rides].End; {
			more, next, err := f.Fetch(t.Context(), rides, at, 1<<20)
			must(t, err)
			records, at = append(records, more...), next
		}
		wantValues(t, records, from, from+10)
	}

	readAll := func(skippable ...string) (err error) {
		here.Skippable = skippable
		spans, err := here.Spans(t.Context(), rides.Topic)
		for at := int64(0); err == nil && at < spans[rides].End; {
			_, at, err = here.Fetch(t.Context(), rides, at, 1<<20)
		}
		return err
	}
	if err := readAll("east"); !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), `cluster "other"`) {
		t.Errorf("messages that no region counts: %v", err)
	}
	must(t, readAll("east", "other"))
}

func TestWhatIsReadAheadCountsAsMemoryUntilItIsPolledOrTheConsumerIsClosed(t *testing.T) {
	f, memory := withRides(t), new(budgettest.Memory)
	c := dial(t, Config{URL: f.broker.URL() + "/" + f.namespace, AdminURL: f.broker.AdminURL()})
	c.Memory = memory
	const sent = 6000 // the reader's queue is still full after the batches that hold the first records
	f.send(t, 0, sent, 10)
	r := follow(t, c, log.Position{Partition: rides})
	first := logtest.Read(t, r, minSample)
	eventually(t, "the reader's queue is counted", func() bool { return memory.Used() >= readAhead*100 })
	wantValues(t, logtest.Read(t, r, sent-len(first)), len(first), sent)
	eventually(t, "nothing is counted at the log's end", func() bool { return memory.Used() == 0 })
	f.send(t, sent, sent+10, 10)
	eventually(t, "the batch that waits is counted", func() bool { return memory.Used() > 0 })
	r.Close()
	eventually(t, "nothing is counted after Close", func() bool { return memory.Used() == 0 })
}
