//go:build !nopulsar

package pulsar

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
)

func TestMain(m *testing.M) {
	defer realpulsar.CloseShared()
	m.Run()
}

func TestPulsarKeepsTheContractOfALog(t *testing.T) {
	realpulsar.Need(t)
	logtest.Run(t, func(t *testing.T) logtest.Fixture { return newFixture(t) })
}

// fixture is a namespace of its own on the shared broker.
type fixture struct {
	*Client
	broker    *realpulsar.Broker
	namespace string
	began     time.Time
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	f := &fixture{broker: realpulsar.Shared(t), began: time.Now()}
	f.namespace = f.broker.Namespace(t)
	f.Client = dial(t, Config{URL: f.broker.URL() + "/" + f.namespace, AdminURL: f.broker.AdminURL()})
	return f
}

func dial(t testing.TB, config Config) *Client {
	t.Helper()
	c, err := Dial(t.Context(), config, testLogger(t))
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for !done() {
		if !clock.Sleep(ctx, 50*time.Millisecond) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// do calls the HTTP API about a topic.
func (f *fixture) do(t testing.TB, method, path, body string) string {
	t.Helper()
	return f.broker.Do(t, method, "persistent/"+f.namespace+"/"+path, body)
}

// first returns the full name of a topic's first partition.
func (f *fixture) first(topic string) string { return f.namespace + "/" + topic + "-partition-0" }

func (f *fixture) producer(t testing.TB, topic string, options pulsar.ProducerOptions) pulsar.Producer {
	t.Helper()
	options.Topic = f.first(topic)
	p, err := f.broker.Client(t).CreateProducer(options)
	must(t, err)
	return p
}

func (f *fixture) CreateTopic(t *testing.T, name string, partitions int32) {
	f.do(t, http.MethodPut, name+"/partitions", fmt.Sprint(partitions))
}

func (f *fixture) DeleteTopic(t *testing.T, name string) {
	f.do(t, http.MethodDelete, name+"/partitions?force=true", "")
}

// Produce writes each message as an entry. Pulsar deletes whole ledgers, so it ends one wherever a test is going to delete.
func (f *fixture) Produce(t *testing.T, messages []log.Message) {
	p := f.producer(t, messages[0].Topic, pulsar.ProducerOptions{DisableBatching: true})
	defer p.Close()
	for i, m := range messages {
		if map[int]int{5: 2, 20: 10, 100: 50}[len(messages)] == i && i > 0 {
			f.do(t, http.MethodPut, m.Topic+"-partition-0/unload", "")
		}
		properties := map[string]string{}
		for _, h := range m.Headers {
			properties[h.Key] = string(h.Value)
		}
		_, err := p.Send(t.Context(), &pulsar.ProducerMessage{Key: string(m.Key), Payload: m.Value, Properties: properties})
		must(t, err)
	}
}

// Stores implements logtest.Storer.
func (f *fixture) Stores(t *testing.T, m log.Message, timestamp int64) log.Message {
	if timestamp < f.began.UnixMilli() || timestamp > time.Now().UnixMilli() {
		t.Errorf("the timestamp %d is not the broker's", timestamp)
	}
	m.Timestamp = timestamp
	if len(m.Key) == 0 {
		m.Key = nil
	}
	if len(m.Headers) > 0 { // the last of a name, and no null
		m.Headers = slices.Clone(m.Headers[1:])
		m.Headers[1].Value = []byte{}
	}
	return m
}

// DeleteRecords lets retention take all but what a subscription holds. That includes what readers have not passed.
func (f *fixture) DeleteRecords(t *testing.T, topic string, before int64) {
	name, kept := topic+"-partition-0", struct{ LedgerID int64 }{}
	f.do(t, http.MethodPut, name+"/unload", "")
	var l ledgers
	stats := func() { must(t, json.Unmarshal([]byte(f.do(t, http.MethodGet, name+"/internalStats", "")), &l)) }
	stats()
	kept.LedgerID = l.Ledgers[len(l.Ledgers)-1].LedgerID
	answer, err := f.broker.Call(t.Context(), http.MethodGet,
		fmt.Sprintf("/admin/v2/persistent/%s/%s/getMessageIdByIndex?index=%d", f.namespace, name, offsets.Entry(before)), "")
	if err == nil {
		must(t, json.Unmarshal([]byte(answer), &kept))
	}
	f.do(t, http.MethodPut, name+"/subscription/holder", fmt.Sprintf(`{"ledgerId":%d,"entryId":0}`, kept.LedgerID))
	f.broker.Do(t, http.MethodPost, "namespaces/"+f.namespace+"/retention", `{"retentionTimeInMinutes":0,"retentionSizeInMB":0}`)
	eventually(t, "the ledgers are deleted", func() bool {
		f.do(t, http.MethodPost, name+"/trim", "")
		stats()
		return l.Ledgers[0].LedgerID >= kept.LedgerID
	})
	f.broker.Do(t, http.MethodDelete, "namespaces/"+f.namespace+"/retention", "")
	eventually(t, "the topic has retention again", func() bool {
		return strings.Contains(f.do(t, http.MethodGet, topic+"/retention?applied=true", ""), "-1")
	})
}

func (f *fixture) Begin(t *testing.T, topic string, values ...string) func(bool) {
	end := f.broker.Begin(t, f.first(topic), values...)
	return func(commit bool) {
		end(commit)
		eventually(t, "the transaction has ended", func() bool {
			return strings.Contains(f.do(t, http.MethodGet, topic+"-partition-0/stats", ""), `"ongoingTxnCount":0`)
		})
	}
}

func (f *fixture) Committed(t *testing.T, topic string) (values []string) {
	for _, m := range f.broker.Messages(t, f.namespace+"/"+topic) {
		values = append(values, string(m.Payload()))
	}
	slices.Sort(values)
	return values
}
