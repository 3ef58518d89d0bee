package trace

import (
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/outcome"
)

var source = crdt.Source{Region: "a", Topic: "events"}

func newTracer(t *testing.T, endpoint string, oneIn int64) *Tracer {
	t.Helper()
	tracer, err := New(Options{Endpoint: endpoint, OneIn: oneIn, Region: "a", Registerer: prometheus.NewRegistry(), Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	return tracer
}

// queued takes the names of the spans that wait.
func (e *exporter) queued() (names []string) {
	for len(e.queue) > 0 {
		names = append(names, (<-e.queue).GetName())
	}
	return names
}

// Stages cut a source into different ranges.
func TestTheSampleDoesNotDependOnRanges(t *testing.T) {
	s := newSample(crdt.GenerationID{1}, source, 100)
	whole := slices.Collect(s.within(0, 10_000))
	var pieces []int64
	random := rand.New(rand.NewPCG(1, 2))
	for from := int64(0); from < 10_000; {
		to := min(from+random.Int64N(250), 10_000)
		pieces, from = slices.AppendSeq(pieces, s.within(from, to)), to
	}
	if len(whole) != 100 || !slices.Equal(whole, pieces) {
		t.Errorf("as a whole %v, in pieces %v", whole, pieces)
	}
	if !slices.ContainsFunc(whole, func(offset int64) bool { return offset%2 != whole[0]%2 }) {
		t.Errorf("the sample has a pattern: %v", whole)
	}
	for _, from := range []int64{-5, math.MaxInt64 - 1000} {
		if n := len(slices.Collect(s.within(from, math.MaxInt64))); n > mostOfRange {
			t.Errorf("%d records of one range", n)
		}
	}
}

func TestARecordThatIsReadAgainHasOneSpan(t *testing.T) {
	tracer, judged := newTracer(t, "http://127.0.0.1:1", 1), 0
	records := []log.Record{{Offset: 7}, {Offset: 9}}
	for range 2 {
		done := tracer.Reading(crdt.GenerationID{}, "job", source, records, func(*log.Record, outcome.Decision) { judged++ })
		for i := range records {
			done(&records[i], outcome.Decision{})
		}
	}
	if names := tracer.queued(); judged != 4 || len(names) != 2 {
		t.Errorf("%d records were judged, with the spans %v", judged, names)
	}
}

func commitOf(to int64) Commit {
	return Commit{Index: 5, Sends: true, Advance: &crdt.Advance{
		Origin: "a", Ranges: []crdt.Range{{Source: source, To: crdt.Point{Offset: to}}}, Deltas: []crdt.Delta{{Slot: crdt.Slot{Time: 100}}},
	}}
}

func TestEachSinkSendsARecordOnce(t *testing.T) {
	tracer := newTracer(t, "http://127.0.0.1:1", 1)
	tracer.Committed(commitOf(1))
	tracer.queued()
	for _, step := range []struct {
		what  string
		batch Batch
		spans int
	}{
		{"its window is open", Batch{Index: 5, End: 99, Sinks: []string{"x"}}, 0},
		{"the rows were read before it came", Batch{Index: 4, End: 100, Sinks: []string{"x"}}, 0},
		{"another shard", Batch{Shard: 1, Index: 5, End: 100, Sinks: []string{"x"}}, 0},
		{"the first sink", Batch{Index: 5, End: 100, Sinks: []string{"x"}}, 1},
		{"the first sink again", Batch{Index: 6, End: 200, Sinks: []string{"x"}}, 0},
		{"the second sink", Batch{Index: 6, End: 200, Sinks: []string{"y"}}, 1},
	} {
		step.batch.Rows, step.batch.Of, step.batch.Began = 1, 2, time.Now()
		tracer.Sent(step.batch)
		if names := tracer.queued(); len(names) != step.spans {
			t.Errorf("%s: %v", step.what, names)
		}
	}
	if len(tracer.waiting) > 0 {
		t.Errorf("still waiting: %v", tracer.waiting)
	}
}

func count(t *testing.T, c prometheus.Counter) float64 {
	t.Helper()
	var m dto.Metric
	if err := c.Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetCounter().GetValue()
}

func TestWhatTheCollectorDoesNotGetIsCounted(t *testing.T) {
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer collector.Close()
	tracer := newTracer(t, collector.URL, 1)
	const spans = 20 * mostOfRange
	for range spans / mostOfRange {
		tracer.Committed(commitOf(mostOfRange))
	}
	tracer.flush(context.Background())
	if failed, dropped := count(t, tracer.failed), count(t, tracer.dropped); failed != maxQueue || dropped != spans-maxQueue {
		t.Errorf("%v failed, %v dropped", failed, dropped)
	}
	if len(tracer.waiting) != maxWaiting {
		t.Errorf("%d records wait for their rows", len(tracer.waiting))
	}
}

func TestABusyCollectorIsAskedAgain(t *testing.T) {
	var asked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == 1 || r.Header.Get("Authorization") != "Bearer a=b" || r.URL.Path != "/v1/traces" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	c, err := newCollector(server.URL, "x=y, authorization=Bearer%20a=b")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := c.send(ctx, nil); err != nil || asked.Load() != 2 {
		t.Errorf("after %d requests: %v", asked.Load(), err)
	}
	if _, err := newCollector(server.URL, "Bearer secret"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a malformed header: %v", err)
	}
}
