package httpapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	csvType    = "text/csv"
	eventsType = "text/event-stream"

	regionHeader = "Watershed-Region"

	// maxTimeout is as long as a node waits for a complete answer.
	maxTimeout = 10 * time.Minute
	// beatEvery is the interval of a watch's comments. They keep proxies from closing it, and show when its caller has gone.
	beatEvery = 15 * time.Second
	// toldWithin is how long a subscriber that has stopped reading can still learn why it was cut off. Only its request is held by then.
	toldWithin = 10 * time.Minute
)

var errTooSlow = status.Errorf(codes.ResourceExhausted,
	"the subscriber is too slow: it has read nothing for %s. Read faster or select fewer keys, and subscribe again", writeWithin)

// rowTypes has the type of content for each format of rows.
var rowTypes = map[output.Format]string{output.JSON: jsonType, output.Lines: linesType, output.CSV: csvType + "; charset=utf-8"}

// rowsQuery holds the parameters of a request for rows.
type rowsQuery struct {
	rowquery.Query
	output  string
	timeout time.Duration
}

func (q *rowsQuery) Flags(f *pflag.FlagSet) {
	q.Query.Flags(f)
	f.StringVar(&q.output, "output", string(output.JSON), "json, jsonl or csv")
	f.DurationVar(&q.timeout, "timeout", 10*time.Second, "how long to wait for the answer to begin")
}

func serveRows(w http.ResponseWriter, r *http.Request) error {
	var q rowsQuery
	if err := readURL(r.URL, &q); err != nil {
		return err
	}
	format := output.Format(q.output)
	switch {
	case rowTypes[format] == "":
		return invalidf("output %.100q: want json, jsonl or csv", q.output)
	case q.timeout <= 0 || q.timeout > maxTimeout:
		return invalidf("timeout %s: want more than 0, and at most %s", q.timeout, maxTimeout)
	case !r.URL.Query().Has("rank"):
		q.Rank = q.Top > 0 && format == output.CSV
	}
	request, err := q.Request(r.PathValue("job"), time.Now())
	if err != nil {
		return err
	}
	c, err := newClient(client.WithPatience(q.timeout))
	if err != nil {
		return err
	}
	defer c.Close()
	w.Header().Set("Content-Type", rowTypes[format])
	q.Begin = func(c *watershedv1.Columns) { nameRegion(w, c) }
	out := &tail{Writer: w}
	if _, err = q.Print(r.Context(), c, request, format, out); err != nil && out.last != nil {
		if *out.last != '\n' {
			io.WriteString(w, "\n")
		}
		breakOff(w, r, err)
	}
	return err
}

// nameRegion says whose rows a response has, if the job is regional.
func nameRegion(w http.ResponseWriter, c *watershedv1.Columns) {
	if c.GetRegion() != "" {
		w.Header().Set(regionHeader, c.GetRegion())
	}
}

// tail remembers the last byte that was written.
type tail struct {
	io.Writer
	last *byte // nil before the first
}

func (t *tail) Write(b []byte) (int, error) {
	if len(b) > 0 {
		t.last = new(b[len(b)-1])
	}
	return t.Writer.Write(b)
}

func (a *API) serveWatch(w http.ResponseWriter, r *http.Request) error {
	var filter rowquery.Watch
	if err := readURL(r.URL, &filter); err != nil {
		return err
	}
	selection, err := filter.Selection(r.PathValue("job"))
	if err != nil {
		return err
	}
	// A browser connects again by itself, perhaps to a node of another region, and sends the last id that it was given.
	selection.Region = cmp.Or(selection.Region, r.Header.Get("Last-Event-ID"))
	c, err := newClient()
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	out := &events{w: w}
	cut := func(why error) { out.sendf("event: cut\ndata: %s\n\n", errorJSON(ctx, why)) }
	var watch *client.Watch
	if filter.Snapshot {
		out.onStall(func() {
			a.slow.Inc()
			cancel(errTooSlow)
		})
		watch, err = c.Subscribe(ctx, selection, client.SubscribeOptions{Cut: cut, Synced: func() { out.sendf("event: synced\ndata: {}\n\n") }, Memory: a.subscribed})
	} else {
		watch, err = c.Watch(ctx, selection, cut)
	}
	if err != nil {
		return err
	}
	defer watch.Close()
	w.Header().Set("Content-Type", eventsType)
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back
	nameRegion(w, watch.Columns())
	if r.Method == http.MethodHead {
		return nil
	}
	if region := watch.Columns().GetRegion(); region != "" {
		out.sendf("id: %s\n", region)
	}
	out.sendf(": watching\n\n")
	if filter.Snapshot { // a browser that has connected again still has the rows of its last connection
		out.sendf("event: reset\ndata: {}\n\n")
	}
	defer clock.Beside(ctx, out.beat)()
	err = out.relay(watch)
	if errors.Is(context.Cause(ctx), errTooSlow) {
		ctx, err = r.Context(), errTooSlow
	}
	watch.Close()
	out.sendf("event: end\ndata: %s\n\n", errorJSON(ctx, err))
	return nil
}

// events writes server-sent events. It is safe for concurrent use.
type events struct {
	mu      sync.Mutex
	w       http.ResponseWriter
	stalled func() // may be nil
}

// onStall has a function called when a write first takes too long. The connection then stays, so that the caller can be told.
func (e *events) onStall(call func()) {
	if a, ok := e.w.(*answer); ok {
		a.patience, e.stalled = toldWithin, sync.OnceFunc(call)
	}
}

func (e *events) sendf(format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stalled != nil {
		defer time.AfterFunc(writeWithin, e.stalled).Stop()
	}
	_ = sendf(e.w, format, args...) // a failure ends the request's context
}

func (e *events) beat(ctx context.Context) {
	for clock.Sleep(ctx, beatEvery) {
		e.sendf(":\n\n")
	}
}

// relay sends an event for each row, and returns why there are no more. JSON escapes line breaks, so no row can end its event early.
func (e *events) relay(watch *client.Watch) (err error) {
	var batch []byte
	var rows *output.Rows
	for watch.Next() {
		if len(batch) == 0 { // a batch is one message, so it has one set of columns
			rows = output.NewRows(watch.Columns())
		}
		batch, err = rows.AppendJSON(append(batch, "data: "...), watch.Row(), false)
		if err != nil {
			return err
		}
		batch = append(batch, "\n\n"...)
		if !watch.More() {
			e.sendf("%s", batch)
			batch = batch[:0]
		}
	}
	return watch.Err()
}
