package region

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// rankedKeys is a stage whose ranking exceeds its limit with three large keys.
const rankedKeys = `window: {tumbling: 1s}, sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [v], aggregates: {top: "topn(v, k, 9)"}}]`

func awaitWithheld(t *testing.T, c *client.Client, s *watershedv1.Selection) {
	t.Helper()
	until(t, "the failure of "+s.String(), func(ctx context.Context) error {
		scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: s})
		if err == nil {
			defer scan.Close()
			for scan.Next() {
			}
			err = scan.Err()
		}
		if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "more than 1 MiB") {
			return fmt.Errorf("it ends with %w", err)
		}
		return nil
	})
}

func TestOnlyReadsThatMaySelectAWithheldRowFail(t *testing.T) {
	t.Parallel()
	cs, ws := byHand(t, `{name: toy, sources: [{stage: best, key: [v], aggregates: {n: count()}}], stages: {best: {`+rankedKeys+`}}}`, "a")
	c, large := cs[0].auditClient(), strings.Repeat("x", 600_000)
	ws[0].send(500, large, large, large)
	ws[0].send(1500, "p")
	ws[0].send(2500, "p")
	second, third := new(int64(1000)), new(int64(2000))
	awaitWithheld(t, c, &watershedv1.Selection{Job: "toy"})
	awaitWithheld(t, c, &watershedv1.Selection{Job: "toy", Stage: "best", ToMs: second})
	awaitStage(t, c, &watershedv1.Selection{Job: "toy", FromMs: second}, "2000 [2 1] 3000 [2 1]")
	awaitStage(t, c, &watershedv1.Selection{Job: "toy", Stage: "best", FromMs: second, ToMs: third}, "2000 [2 [2]]")
}

func TestAWithheldRowIsAStallUnderAnyLeaderAndEndsItsWatches(t *testing.T) {
	t.Parallel()
	const file = `{name: toy, ` + rankedKeys + `}`
	c := newClustersWith(t, 1, 2, func(o *Options) { o.StallAfter = 250 * time.Millisecond }, "a")[0]
	c.logs.partitions.Store(1)
	j, err := job.LoadJob("toy", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	w := newHandWorker(c, c.apply(0, file).GetJob().GetGeneration(), &memoryLog{job: j, start: 5})
	w.send(500, "p")
	watch, err := c.auditClient().Subscribe(t.Context(), &watershedv1.Selection{Job: "toy"}, client.SubscribeOptions{})
	if err != nil || !watch.Next() {
		t.Fatal("the watch has no first row:", err)
	}
	defer watch.Close()
	large := strings.Repeat("x", 600_000)
	w.send(500, large, large, large)
	for watch.Next() {
	}
	if status.Code(watch.Err()) != codes.FailedPrecondition {
		t.Errorf("the watch ends with %v", watch.Err())
	}
	const stalled = `a withheld \S+ \[.\] 0: .*: v=2 in the window that ends at 1970-01-01T00:00:01Z: a list or a ranking has more .*`
	awaitStalls(t, []*cluster{c}, stalled)
	c.awaitStalled("withheld", true)
	c.stop(0)
	c.start(0, Listeners{})
	awaitStalls(t, []*cluster{c}, stalled)
}
