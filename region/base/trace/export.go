package trace

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// maxQueue bounds the spans that wait for the collector, and maxExport the spans in one request.
	maxQueue, maxExport = 8192, 512
	// exportEvery is how long spans are batched.
	exportEvery = time.Second
	// exportWithin bounds a request with its retries, and lastWithin the requests of a node that stops.
	exportWithin, lastWithin = 10 * time.Second, time.Second
)

// Options says what a Tracer traces, and for whom.
type Options struct {
	Endpoint string // URL of an OTLP/HTTP collector; without a path, /v1/traces
	Headers  string // the value of HeadersVariable
	OneIn    int64  // one in this many offsets of a source is traced; at least 1

	Deployment, Node, Version string
	Region                    crdt.RegionID

	Registerer prometheus.Registerer
	Logger     hclog.Logger
}

// New returns a Tracer. Its spans are exported while Run runs.
func New(o Options) (*Tracer, error) {
	collector, err := newCollector(o.Endpoint, o.Headers)
	if err != nil {
		return nil, err
	}
	spans := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "watershed_trace_spans_total", Help: "Spans of traced records: exported, failed, or dropped because too many waited.",
	}, []string{"outcome"})
	o.Registerer.MustRegister(spans)
	return &Tracer{o: o, read: map[sourceOf]int64{}, exporter: &exporter{
		collector: collector, logger: o.Logger, queue: make(chan *tracepb.Span, maxQueue),
		exported: spans.WithLabelValues("exported"), failed: spans.WithLabelValues("failed"), dropped: spans.WithLabelValues("dropped"),
		resource: &resourcepb.Resource{Attributes: []*commonpb.KeyValue{
			text("service.name", "watershed"), text("service.namespace", o.Deployment), text("service.instance.id", o.Node),
			text("service.version", o.Version), text("watershed.region", string(o.Region)),
		}},
	}}, nil
}

// exporter sends spans to the collector.
type exporter struct {
	collector *collector
	resource  *resourcepb.Resource
	logger    hclog.Logger
	queue     chan *tracepb.Span
	warned    clock.LogLimiter // limits the log line about a failure

	exported, failed, dropped prometheus.Counter
}

// add queues a span, or drops it if the queue is full.
func (e *exporter) add(s *tracepb.Span) {
	select {
	case e.queue <- s:
	default:
		e.dropped.Inc()
	}
}

// Run exports spans until ctx ends, and then for a moment those that are left.
func (e *exporter) Run(ctx context.Context) {
	for range clock.Ticks(ctx, exportEvery) {
		e.flush(ctx)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastWithin)
	defer cancel()
	e.flush(last)
	e.collector.client.CloseIdleConnections()
}

// flush exports what is queued, up to the first request that is not full.
func (e *exporter) flush(ctx context.Context) {
	for n := maxExport; n == maxExport && ctx.Err() == nil; {
		if n = min(len(e.queue), maxExport); n == 0 {
			return
		}
		spans := make([]*tracepb.Span, n)
		for i := range spans {
			spans[i] = <-e.queue
		}
		e.export(ctx, spans)
	}
}

func (e *exporter) export(ctx context.Context, spans []*tracepb.Span) {
	ctx, cancel := context.WithTimeout(ctx, exportWithin)
	defer cancel()
	rejected, err := e.collector.send(ctx, &tracepb.ResourceSpans{
		Resource: e.resource, ScopeSpans: []*tracepb.ScopeSpans{{Scope: &commonpb.InstrumentationScope{Name: "watershed"}, Spans: spans}},
	})
	lost := int64(len(spans))
	if err == nil {
		lost, err = min(max(rejected, 0), lost), errors.New("the trace collector rejected some of the spans, which are not sent again: see the collector's log for the reason")
	}
	e.exported.Add(float64(int64(len(spans)) - lost))
	e.failed.Add(float64(lost))
	if lost > 0 && e.warned.Due("") {
		e.logger.Warn("spans can't be exported, and are lost; everything else continues", "error", err)
	}
}
