package region

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
)

// withOnePartition leaves no quiet partition to hold the watermark back.
func withOnePartition(o *Options) { o.Parts.Logs.(*fakeLogs).partitions.Store(1) }

// awaitHorizon waits until the toy job has dropped the windows up to a time.
func (c *cluster) awaitHorizon(at int64) {
	c.t.Helper()
	until(c.t, "the horizon", func(context.Context) error {
		_, states, err := c.scan(0, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy", OnlyRetained: true}})
		if err == nil && states[0].GetHorizonMs() < at {
			err = errors.New("it is lower")
		}
		return err
	})
}

func TestAQueryFailsOnlyIfItReachesRowsThatWereKeptForSinksAndDropped(t *testing.T) {
	t.Parallel()
	const day = 24 * 3600 * 1000
	c := newClustersWith(t, 1, 1, withOnePartition, "a")[0]
	f := c.feed(c.apply(0, toyJob+"retention: delivery\n").Job.Generation, 0)
	all := toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE)
	f.send(0, 10*day, "x")
	c.awaitHorizon(2 * day)
	if rows, _, err := c.scan(0, all); err != nil || len(rows) != 1 {
		t.Errorf("before any row is dropped: %q, %v", rows, err)
	}

	f.send(0, 20*day, "y")
	c.awaitHorizon(12 * day)
	for range 2 {
		until(t, "the refusal", func(context.Context) error {
			if rows, _, err := c.scan(0, all); status.Code(err) != codes.FailedPrecondition || !strings.HasPrefix(status.Convert(err).Message(), "job toy keeps") {
				return errors.Join(err, errors.New("the rows are "+strings.Join(rows, ", ")))
			}
			return nil
		})
		c.stop(0)
		c.start(0, Listeners{})
	}
	later := &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy", FromMs: new(int64(14 * day))}}
	c.expect(0, later, []string{"1728001000 y n=1 s=2 r=1 false"})
}

func TestAJobThatHasFilledTheDiskCanGetARetention(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 40)
	c := newClustersWith(t, 1, 1, func(o *Options) {
		withOnePartition(o)
		o.StatFS = func(string) (limit.Space, error) { return limit.Space{Total: 1 << 41, Free: free.Load()}, nil }
	}, "a")[0]
	f := c.feed(c.apply(0, toyJob).Job.Generation, 0)
	f.send(0, 500, "x")
	f.send(0, 3600_000, "x")

	free.Store(1)
	until(t, "the node notices", func(context.Context) error {
		if !c.nodes[0].node.lacksDiskSpace(c.config.Nodes[0].ID) {
			return errors.New("it has not")
		}
		return nil
	})
	if job, _ := c.nodes[0].node.largestJob(); job != "toy" {
		t.Errorf("the largest job is %q", job)
	}
	other := &watershedv1.ApplyJobRequest{File: []byte(strings.Replace(toyJob, "toy", "other", 1))}
	if _, err := watershedv1.NewJobServiceClient(c.conn(0)).Apply(t.Context(), other); err == nil || !strings.Contains(err.Error(), "a retention") {
		t.Errorf("a new job: %v", err)
	}
	c.apply(0, toyJob+"retention: 1m\n")
	c.awaitHorizon(1000)
}

func TestApplyListsTheSinksThatItAddsAndRemoves(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(*Options) {}, "a")[0]
	to := func(topic string) string { return toyJob + "emit: {sinks: [{kafka: {topic: " + topic + "}}]}\n" }
	if sinks := c.apply(0, to("first")).GetSinks(); sinks != nil {
		t.Errorf("a new job changes the sinks %v", sinks)
	}
	sinks := c.apply(0, to("second")).GetSinks()
	if !slices.Equal(sinks.GetAdded(), []string{"kafka second"}) || !slices.Equal(sinks.GetRemoved(), []string{"kafka first"}) {
		t.Errorf("another topic changes the sinks %v", sinks)
	}
}
