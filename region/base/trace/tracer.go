package trace

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"time"

	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/outcome"
)

const (
	// maxWaiting bounds the records whose rows have not been sent yet, over all shards.
	maxWaiting = 16384
	// maxSources bounds the sources whose last traced record is remembered.
	maxSources = 1 << 16
)

// Tracer makes the spans of one node. It is safe for concurrent use, and only Run waits for the collector.
type Tracer struct {
	o Options
	*exporter

	mu      sync.Mutex
	read    map[sourceOf]int64 // the offset after the last record that got a span here: a worker may read records again
	waiting []waiting
}

type sourceOf struct {
	generation crdt.GenerationID
	source     crdt.Source
}

// waiting is a traced record of an Advance whose rows are yet to be sent.
type waiting struct {
	trace      traceID
	generation crdt.GenerationID
	shard      uint32
	index      uint64   // of the Advance in the shard's log
	end        int64    // of the last window that it touched
	sinks      []string // that have the rows
}

// Reading returns the function that a worker calls with each of some records and its outcome. Unless one of them is traced,
// that is done itself, so untraced records have no per-record cost.
func (t *Tracer) Reading(g crdt.GenerationID, job string, s crdt.Source, records []log.Record, done func(*log.Record, outcome.Decision),
) func(*log.Record, outcome.Decision) {
	if len(records) == 0 {
		return done
	}
	sample := newSample(g, s, t.o.OneIn)
	traced := slices.Collect(sample.within(records[0].Offset, records[len(records)-1].Offset+1))
	if len(traced) == 0 {
		return done
	}
	began := time.Now()
	return func(r *log.Record, d outcome.Decision) {
		done(r, d)
		if _, is := slices.BinarySearch(traced, r.Offset); is && t.first(sourceOf{g, s}, r.Offset) {
			t.add(readSpan(sample.trace(r.Offset), job, s, r, d, began))
		}
	}
}

// first reports whether this node reads a record for the first time.
func (t *Tracer) first(s sourceOf, offset int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if offset < t.read[s] {
		return false
	}
	if len(t.read) >= maxSources {
		clear(t.read)
	}
	t.read[s] = offset + 1
	return true
}

// readPlace is the place of a trace's first span.
const readPlace = "read"

// commitPlace is the place of the span in which a region's shard applies the record.
func commitPlace(region crdt.RegionID, shard uint32) string {
	return fmt.Sprintf("commit %s %d", region, shard)
}

// readSpan includes nothing of the record's key or value: traces go to people who may not read those.
func readSpan(id traceID, job string, s crdt.Source, r *log.Record, d outcome.Decision, began time.Time) *tracepb.Span {
	span := newSpan(id, "read", readPlace, "", began,
		text("messaging.system", "kafka"), text("messaging.destination.name", s.Topic),
		text("messaging.destination.partition.id", fmt.Sprint(s.Partition)), number("messaging.kafka.offset", r.Offset),
		text("watershed.job", job), text("watershed.origin", string(s.Region)), text("watershed.outcome", d.Outcome.String()))
	span.Kind = tracepb.Span_SPAN_KIND_CONSUMER
	if r.Timestamp != log.NoTimestamp {
		span.Attributes = append(span.Attributes, number("watershed.age_ms", began.UnixMilli()-r.Timestamp))
	}
	if d.Time != crdt.MinTime {
		span.Attributes = append(span.Attributes, number("watershed.event_time_ms", d.Time))
	}
	for _, h := range r.Headers {
		if h.Key == "traceparent" {
			span.Links = linkTo(h.Value)
		}
	}
	return span
}

// traceparent is the header of W3C's Trace Context: version, trace, span and flags.
var traceparent = regexp.MustCompile(`^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}`)

// linkTo returns a link to the span that a traceparent names, if it names one.
func linkTo(header []byte) []*tracepb.Span_Link {
	found := traceparent.FindSubmatch(header)
	if found == nil {
		return nil
	}
	trace, _ := hex.AppendDecode(nil, found[1]) // they are digits
	span, _ := hex.AppendDecode(nil, found[2])
	return []*tracepb.Span_Link{{TraceId: trace, SpanId: span}}
}

// Commit is an Advance that a shard has applied, on the node that proposed it.
type Commit struct {
	*crdt.Advance
	Shard uint32
	Index uint64        // in the shard's log
	Took  time.Duration // from its proposal on; 0 if that is not known
	Sends bool          // this region sends the shard's rows to sinks
}

// Committed makes the spans of the traced records that an Advance covers.
func (t *Tracer) Committed(c Commit) {
	if len(c.Deltas) == 0 { // then the records are in other shards
		return
	}
	name, parent := "commit", readPlace
	if c.Origin != t.o.Region {
		name, parent = "replicate", commitPlace(c.Origin, c.Shard)
	}
	for _, r := range c.Ranges {
		sample := newSample(c.Generation, r.Source, t.o.OneIn)
		for offset := range sample.within(r.From.Offset, r.To.Offset) {
			id := sample.trace(offset)
			t.add(newSpan(id, name, commitPlace(t.o.Region, c.Shard), parent, time.Now().Add(-c.Took),
				number("watershed.shard", int64(c.Shard)), number("watershed.index", int64(c.Index)), number("watershed.cells", int64(len(c.Deltas)))))
			if c.Sends {
				t.await(waiting{trace: id, generation: c.Generation, shard: c.Shard, index: c.Index, end: c.Deltas[len(c.Deltas)-1].Slot.Time})
			}
		}
	}
}

// await remembers a record until its rows are sent. If there are too many, a random one is evicted: the oldest is often the
// next to be sent.
func (t *Tracer) await(w waiting) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) < maxWaiting {
		t.waiting = append(t.waiting, w)
		return
	}
	t.waiting[rand.IntN(maxWaiting)] = w
}

// Batch is what a shard's leader has sent in one transaction.
type Batch struct {
	Generation crdt.GenerationID
	Shard      uint32
	Index      uint64 // up to which the rows reflect the shard's log
	End        int64  // up to which windows are sent with it
	Rows       int
	Sinks      []string // that have got it
	Of         int      // how many sinks the job has
	Began      time.Time
}

// Sent makes the spans of the traced records whose windows a batch has sent.
func (t *Tracer) Sent(b Batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := t.waiting[:0]
	for _, w := range t.waiting {
		if w.generation == b.Generation && w.shard == b.Shard && w.index <= b.Index && (w.end <= b.End || w.end == crdt.MaxTime) {
			t.sent(&w, b)
		}
		if w.generation != b.Generation || len(w.sinks) < b.Of {
			kept = append(kept, w)
		}
	}
	t.waiting = kept
}

func (t *Tracer) sent(w *waiting, b Batch) {
	parent := commitPlace(t.o.Region, b.Shard)
	for _, sink := range b.Sinks {
		if slices.Contains(w.sinks, sink) {
			continue
		}
		w.sinks = append(w.sinks, sink)
		if b.Rows > 0 {
			span := newSpan(w.trace, "send", parent+" send "+sink, parent, b.Began,
				number("watershed.shard", int64(b.Shard)), text("watershed.sink", sink), number("watershed.rows", int64(b.Rows)))
			span.Kind = tracepb.Span_SPAN_KIND_PRODUCER
			t.add(span)
		}
	}
}

// newSpan returns a span that ends now. parent is the place of the one before it, "" for none.
func newSpan(id traceID, name, place, parent string, began time.Time, attributes ...*commonpb.KeyValue) *tracepb.Span {
	span := &tracepb.Span{
		TraceId: id[:], SpanId: id.span(place), Name: name, Kind: tracepb.Span_SPAN_KIND_INTERNAL, Attributes: attributes,
		StartTimeUnixNano: uint64(began.UnixNano()), EndTimeUnixNano: uint64(began.Add(time.Since(began)).UnixNano()),
	}
	if parent != "" {
		span.ParentSpanId = id.span(parent)
	}
	return span
}

func text(key, value string) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: key, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: value}}}
}

func number(key string, value int64) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: key, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_IntValue{IntValue: value}}}
}
