package region

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// frozenSink opens only after it has thawed, and reports no error meanwhile.
type frozenSink struct{ thawed chan struct{} }

func (s frozenSink) Open(ctx context.Context, _ emit.Spec) (emit.Outlet, error) {
	return s, clock.Await(ctx, s.thawed)
}
func (frozenSink) Cursors(context.Context) ([]string, error) { return []string{""}, nil }
func (frozenSink) Write(context.Context, []rows.Row) error   { return nil }
func (frozenSink) Commit(context.Context, string) error      { return nil }
func (frozenSink) Close()                                    {}

// frozenLogs do not say where they end while they are frozen.
type frozenLogs struct {
	coordinator.Logs
	frozen *atomic.Bool
}

func (l frozenLogs) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	if l.frozen.Load() {
		return nil, context.DeadlineExceeded
	}
	return l.Logs.Spans(ctx, topics...)
}

// awaitStalls waits until every node of the regions shows the stalls of the toy job that match want, and no others.
func awaitStalls(t *testing.T, regions []*cluster, want ...string) {
	t.Helper()
	for _, c := range regions {
		for i := range c.nodes {
			until(t, fmt.Sprintf("node %d of %s shows %q", i, c.config.Region, want), func(ctx context.Context) error {
				out, err := watershedv1.NewJobServiceClient(c.conn(i)).Show(ctx, &watershedv1.ShowJobRequest{Name: "toy"})
				var got []string
				for _, s := range out.GetJob().GetStalls() {
					got = append(got, fmt.Sprintf("%s %s %s %v %d: %s: %s", s.Region, s.Kind, s.Subject, s.Shards, s.Sources, s.Due, s.Cause))
				}
				matches := func(got, want string) bool { return regexp.MustCompile("^" + want + "$").MatchString(got) }
				if err != nil || !slices.EqualFunc(got, want, matches) || strings.Contains(fmt.Sprint(out.GetJob().GetWarnings()), "can't be detected") {
					return fmt.Errorf("it shows %q, %q, %w", got, out.GetJob().GetWarnings(), err)
				}
				return nil
			})
		}
	}
}

// awaitStalled waits until the metric of a kind is above 0 on some node of the region, or on none.
func (c *cluster) awaitStalled(kind string, want bool) {
	c.t.Helper()
	series := regexp.MustCompile(`(?m)^watershed_stalled_seconds\{job_name="toy",kind="` + kind + `"\} (.*)$`)
	until(c.t, "the metric of stalled "+kind, func(context.Context) error {
		var values []string
		for i := range c.nodes {
			if found := series.FindStringSubmatch(c.page(i, "/metrics")); found != nil {
				values = append(values, found[1])
			}
		}
		if len(values) < len(c.nodes) || slices.ContainsFunc(values, func(v string) bool { return v != "0" }) != want {
			return fmt.Errorf("the nodes have %q", values)
		}
		return nil
	})
}

func TestRowsThatHangWithoutAnErrorShowOnEveryNodeUntilTheyAreSent(t *testing.T) {
	t.Parallel()
	sink := frozenSink{make(chan struct{})}
	c := newClustersWith(t, 3, 2, func(o *Options) { o.Parts.Sinks, o.StallAfter = sink, 250*time.Millisecond }, "a")[0]
	id := c.apply(0, toyJob+"emit: {from: owner, sinks: [{kafka: {topic: out}}]}\n").Job.Generation
	for partition := range int32(2) {
		c.feed(id, partition).send(0, 1500, "x", "y")
	}
	awaitStalls(t, []*cluster{c}, `a rows kafka \[0 1\] 0: no batch has begun for windows that end by 1970-01-01T00:00:01Z: `)
	c.awaitStalled("rows", true)
	close(sink.thawed)
	awaitStalls(t, []*cluster{c})
	c.awaitStalled("rows", false)
}

func TestASourceThatDoesNotMoveShowsInEveryRegion(t *testing.T) {
	t.Parallel()
	var frozen atomic.Bool
	regions := newClustersWith(t, 1, 2, func(o *Options) {
		o.StallAfter = 250 * time.Millisecond
		if o.Config.Region == "a" {
			o.Parts.Logs = frozenLogs{o.Parts.Logs, &frozen}
		}
	}, "a", "b")
	a := regions[0]
	id := a.apply(0, toyJob).Job.Generation
	a.logs.end.Store(7)
	awaitStalls(t, regions, `a source events \[\] 2: a/events/. is at offset 5 of 7: no worker reads it`)
	a.awaitStalled("source", true)

	a.feed(id, 0).send(0, 1500, "x", "y")
	partly := a.feed(id, 1)
	delete(partly.at, 1)
	partly.send(0, 1500, "x", "y")
	awaitStalls(t, regions, `a source events \[1\] 1: a/events/1 is at offset 5 of 7: `)

	rest := a.feed(id, 1)
	delete(rest.at, 0)
	rest.send(0, 1500, "x", "y")
	awaitStalls(t, regions)
	a.awaitStalled("source", false)

	frozen.Store(true)
	awaitStalls(t, regions, `a source events \[\] 2: a/events/. is at offset 7, and its log does not tell where it ends: .*`)
}
