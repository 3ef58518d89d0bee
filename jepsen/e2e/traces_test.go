package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// collector receives OTLP over HTTP.
type collector struct {
	mu     sync.Mutex
	traces map[string]map[string]span // by the ids of trace and span
}

type span struct {
	*tracepb.Span
	region string
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var got tracepb.TracesData // the request has the same fields
	if body, err := io.ReadAll(r.Body); err != nil || r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &got) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, of := range got.GetResourceSpans() {
		for _, scope := range of.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				id := string(s.GetTraceId())
				if c.traces[id] == nil {
					c.traces[id] = map[string]span{}
				}
				c.traces[id][string(s.GetSpanId())] = span{s, attribute(of.GetResource().GetAttributes(), "watershed.region").GetStringValue()}
			}
		}
	}
}

func attribute(list []*commonpb.KeyValue, key string) *commonpb.AnyValue {
	for _, a := range list {
		if a.GetKey() == key {
			return a.GetValue()
		}
	}
	return nil
}

// ways returns for each trace the way from its root to each `send`, and all roots.
func (c *collector) ways() (ways []string, roots []span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, spans := range c.traces {
		for _, s := range spans {
			if len(s.GetParentSpanId()) == 0 {
				roots = append(roots, s)
			}
			if s.GetName() != "send" {
				continue
			}
			var way []string
			for at, ok := s, true; ok; at, ok = spans[string(at.GetParentSpanId())] {
				way = slices.Insert(way, 0, at.GetName()+" in "+at.region)
			}
			ways = append(ways, strings.Join(way, ", "))
		}
	}
	return ways, roots
}

// TestARecordIsTraced from the Kafka of one region to the sink of another. All records have one key, so that one shard gets them.
func TestARecordIsTraced(t *testing.T) {
	t.Parallel()
	c := &collector{traces: map[string]map[string]span{}}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	page := printed(sections(t, "operations/traces.md")["Turn them on"])
	_, flags, _ := strings.Cut(page[0], "surge.yaml ")
	d := startDev(t, t.TempDir(), append(strings.Fields(strings.Replace(flags, "http://127.0.0.1:4318", server.URL, 1)), "--nodes", "1", "--shards", "2")...)
	tr := newTraffic(t, d.deployment, nil, "events", "rows")
	d.apply(east, writeJob(t, rowsJob))

	const producer = "0af7651916cd43dd8448eb211c80319c"
	event := func(ts int) *kgo.Record {
		return &kgo.Record{Topic: "events", Value: fmt.Appendf(nil, `{"ts":%d,"who":"secret"}`, ts),
			Headers: []kgo.RecordHeader{{Key: "traceparent", Value: []byte("00-" + producer + "-b7ad6b7169203331-01")}}}
	}
	produce := func(region string, records ...*kgo.Record) {
		if err := tr.clients[region].ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for ts := range 50 {
		produce(west, event(ts))
	}
	await(t, settleWithin, "all records to be counted", func() (bool, string) { // before the next one, which could share their batch
		r := watershed(t, nil, append([]string{"query", "rows", "--output", "jsonl"}, d.endpoint(east)...)...)
		return strings.Count(string(r.stdout), `"n":2`) == 25, string(r.stdout) + string(r.stderr)
	})
	produce(west, event(1000))
	produce(east, event(1000))

	want := slices.Repeat([]string{"read in eu-west, commit in eu-west, replicate in us-east, send in us-east"}, 5)
	await(t, settleWithin, "one record in ten to be traced to the sink", func() (bool, string) {
		ways, _ := c.ways()
		return slices.Equal(ways, want), strings.Join(ways, "\n")
	})
	_, roots := c.ways()
	for _, s := range roots {
		offset, at := attribute(s.GetAttributes(), "messaging.kafka.offset"), attribute(s.GetAttributes(), "watershed.event_time_ms").GetIntValue()
		if offset == nil || at != offset.GetIntValue() && at != 1000 || len(s.GetLinks()) != 1 || fmt.Sprintf("%x", s.GetLinks()[0].GetTraceId()) != producer ||
			strings.Contains(s.String(), "secret") {
			t.Errorf("%v", s.Span)
		}
	}
}
