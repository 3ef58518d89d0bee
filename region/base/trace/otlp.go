package trace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"golang.org/x/net/http/httpguts"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/redial"
)

// HeadersVariable is the environment variable with headers for the collector, as all OpenTelemetry programs read it.
const HeadersVariable = "OTEL_EXPORTER_OTLP_HEADERS"

const (
	// maxAnswer bounds what is read of the collector's answer, in bytes.
	maxAnswer = 64 << 10
	// firstPause is the pause before the first retry; later ones double.
	firstPause = 500 * time.Millisecond
)

// collector is a client for OTLP over HTTP.
type collector struct {
	url     string
	headers http.Header
	client  *redial.Client
}

// newCollector takes headers as NAME=VALUE,... with values that are escaped as in a URL. Errors quote none of them.
func newCollector(endpoint, headers string) (*collector, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, fmt.Errorf("traces.endpoint: %w", err)
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = "/v1/traces"
	}
	c := &collector{url: u.String(), headers: http.Header{}, client: &redial.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute},
	}}
	for i, pair := range strings.FieldsFunc(headers, func(r rune) bool { return r == ',' }) {
		name, escaped, ok := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		value, err := url.PathUnescape(strings.TrimSpace(escaped))
		if !ok || err != nil || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("%s: entry %d is malformed; expected NAME=VALUE,NAME=VALUE", HeadersVariable, i+1)
		}
		c.headers.Set(name, value)
	}
	c.headers.Set("Content-Type", "application/x-protobuf")
	return c, nil
}

// errLater marks failures after which the protocol lets a client try again.
var errLater = errors.New("the trace collector is not available (the export is retried until it times out)")

// send exports spans, and retries retryable failures until ctx ends. It returns how many of them the collector has
// rejected.
func (c *collector) send(ctx context.Context, spans *tracepb.ResourceSpans) (rejected int64, err error) {
	body, err := proto.Marshal(&collectorpb.ExportTraceServiceRequest{ResourceSpans: []*tracepb.ResourceSpans{spans}})
	if err != nil {
		return 0, err
	}
	backoff := clock.Backoff{First: firstPause, Last: exportWithin}
	for {
		if rejected, err = c.post(ctx, body); !errors.Is(err, errLater) || !backoff.Sleep(ctx) {
			return rejected, err
		}
	}
}

func (c *collector) post(ctx context.Context, body []byte) (rejected int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header = c.headers.Clone()
	answer, err := c.client.Do(request)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errLater, err)
	}
	defer answer.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer)) // the status has told whether it has the spans
	later := []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
	switch {
	case slices.Contains(later, answer.StatusCode):
		return 0, fmt.Errorf("%w: status %d", errLater, answer.StatusCode)
	case answer.StatusCode/100 != 2:
		return 0, fmt.Errorf("the trace collector at %s responded with HTTP status %d, so the spans are dropped: check the collector's URL and log", c.url, answer.StatusCode)
	}
	var result collectorpb.ExportTraceServiceResponse
	if proto.Unmarshal(said, &result) != nil {
		return 0, nil
	}
	return result.GetPartialSuccess().GetRejectedSpans(), nil
}
