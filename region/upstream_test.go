package region

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/log"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/coordinator"
)

// heldLogs answer the first request for offsets after hold is set only once released is closed.
type heldLogs struct {
	coordinator.Logs
	hold           atomic.Bool
	held, released chan struct{}
}

func (l *heldLogs) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	if l.hold.Swap(false) {
		close(l.held)
		<-l.released
	}
	return l.Logs.Spans(ctx, topics...)
}

// A job that runs already may have begun with a copy, so what Kafka lacks says nothing about its rows.
func TestTheLaterOfTwoEqualAppliesWarnsOfNoLostRows(t *testing.T) {
	t.Parallel()
	const file = "{name: t, select: {n: n}, sources: [{topic: events, format: json, table: true, envelope: upsert, key: [id]}]}"
	lost := coordinator.LostRows("events", "a")
	logs := &heldLogs{held: make(chan struct{}), released: make(chan struct{})}
	c := newClustersWith(t, 1, 1, func(o *Options) { logs.Logs, o.Parts.Logs = o.Parts.Logs, logs }, "a")[0]
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	until(t, "start", func(ctx context.Context) error {
		_, err := watershedv1.NewTableServiceClient(c.conn(0)).Apply(ctx, &watershedv1.ApplyTableRequest{File: []byte("{type: counter, name: other}")})
		return err
	})

	logs.hold.Store(true)
	var later *watershedv1.ApplyJobResponse
	done := make(chan error, 1)
	go func() {
		var err error
		later, err = jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{File: []byte(file)})
		done <- err
	}()
	select {
	case <-logs.held:
	case err := <-done:
		t.Fatalf("the apply has not asked for offsets: %v", err)
	}
	func() {
		defer close(logs.released)
		if first := c.apply(0, file); !slices.Contains(first.GetWarnings(), lost) {
			t.Errorf("the apply that starts the job warns of %q", first.GetWarnings())
		}
	}()
	if err := <-done; err != nil || later.GetChanged() || slices.Contains(later.GetWarnings(), lost) {
		t.Errorf("the later apply: %v, %v", later, err)
	}
}
