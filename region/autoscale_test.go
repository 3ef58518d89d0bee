package region

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/autoscale"
)

// awaitJob returns a job once a condition holds for it.
func (c *cluster) awaitJob(name, what string, holds func(*watershedv1.Job) bool) (j *watershedv1.Job) {
	c.t.Helper()
	until(c.t, what, func(ctx context.Context) error {
		shown, err := watershedv1.NewJobServiceClient(c.conn(0)).Show(ctx, &watershedv1.ShowJobRequest{Name: name})
		if j = shown.GetJob(); err == nil && !holds(j) {
			return fmt.Errorf("it has %v, %v and %v", j.GetShards(), j.GetAutoscale(), j.GetLineage())
		}
		return err
	})
	return j
}

func TestAJobStartsOnOneShardIfItsParallelismIsAuto(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 6)
	for name, want := range map[string]struct {
		options string
		shards  uint32
		auto    bool
	}{
		"plain": {"# parallelism has its default", 1, true},
		"asks":  {"parallelism: auto", 1, true},
		"fixed": {"parallelism: 2", 2, false},
		"wide":  {"parallelism: all", 6, false},
	} {
		applied := c.apply(0, strings.Replace(toyJob, "toy", name, 1)+"\n"+want.options)
		if warnings := fmt.Sprint(applied.GetWarnings()); strings.Contains(warnings, "parallelism") {
			t.Errorf("%s: %s", name, warnings)
		}
		c.awaitJob(name, "the parallelism of "+name, func(j *watershedv1.Job) bool {
			return j.GetShards().GetCount() == want.shards && (j.GetAutoscale() != nil) == want.auto
		})
	}
}

// shardsOf returns the range of a job's serving generation.
func (c *cluster) shardsOf(name string) keyspace.ShardRange {
	r := c.nodes[0].node.local.Get(0).State().Catalog()
	e, _ := r.Serving(name)
	return r.ShardsOf(e.Generation, c.config.Shards)
}

func TestSmallJobsSpreadOverTheShardsAndOneWithABacklogGetsMore(t *testing.T) {
	t.Parallel()
	for shards, want := range map[int][]keyspace.ShardRange{
		2: {{First: 1, Count: 1}, {First: 1, Count: 1}, {Count: 2}},
		6: {{First: 1, Count: 1}, {First: 2, Count: 1}, {First: 3, Count: 2}},
	} {
		c := newCluster(t, 1, shards)
		for i, records := range []int64{0, autoscale.LargeBacklog - 2, autoscale.LargeBacklog} {
			name := fmt.Sprint("job", i)
			c.logs.end.Store(5 + records/2) // it has two partitions that start at 5
			c.apply(0, strings.Replace(toyJob, "toy", name, 1)+"parallelism: auto")
			if got := c.shardsOf(name); got != want[i] {
				t.Errorf("of %d shards, a job with %d records gets %v, want %v", shards, records, got, want[i])
			}
		}
	}
}

func TestASmallDeploymentTakesAChangeThatNeedsAllShards(t *testing.T) {
	t.Parallel()
	const (
		auto    = toyJob + "parallelism: auto\n"
		byShard = auto + "emit: {from: owner, sinks: [{kafka: {topic: out, partition_by: shard}}]}"
	)
	replay := func(c *cluster, file string) []string {
		out, err := c.beginReplay(&watershedv1.ReplayRequest{File: []byte(strings.Replace(file, toyJob, changedToy, 1))})
		if err != nil {
			c.t.Fatal(err)
		}
		return out.GetWarnings()
	}
	for name, test := range map[string]struct {
		change func(*cluster) (warnings []string)
		shards int
	}{
		"in place":    {func(c *cluster) []string { return c.apply(0, byShard).GetWarnings() }, 3},
		"by a replay": {func(c *cluster) []string { return replay(c, byShard) }, 3},
		"beside another generation": {func(c *cluster) []string {
			replay(c, auto)
			return c.apply(0, byShard).GetWarnings()
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, 3)
			c.feed(c.apply(0, auto).GetJob().GetGeneration(), 0).on(keyspace.ShardRange{First: 1, Count: 1}).send(0, 500, "x")
			warnings := fmt.Sprint(test.change(c))
			if got := c.shardsOf("toy"); got.Count != test.shards || strings.Contains(warnings, "stays on 1 of the 3") != got.Narrow() {
				t.Errorf("it is on %v, with the warnings %s", got, warnings)
			}
			c.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED), []string{"1000 x n=1 s=2 r=1 false"})
		})
	}
}

// It is not parallel, since the other tests would use up the cores that its nodes must have to spare.
func TestAJobWidensByItselfForManyKeysAndNotForOne(t *testing.T) {
	regions := newClustersWith(t, 1, 6, func(o *Options) {
		o.Config.Autoscale = config.Autoscale{ShardBytes: 1, After: config.Duration(time.Second)}
	}, "a", "b")
	c := regions[0]
	id := c.apply(0, toyJob+"\nparallelism: auto").GetJob().GetGeneration()
	f := c.feed(id, 0).on(keyspace.ShardRange{First: 1, Count: 1})
	f.send(0, 500, "x")
	for _, r := range regions { // on one shard, a large key looks like any other state
		j := r.awaitJob("toy", "the key to be blamed", func(j *watershedv1.Job) bool { return strings.Contains(j.GetAutoscale().GetReason(), "a large key") })
		f.id = crdt.GenerationID(j.GetGeneration())
		if j.GetShards().GetCount() != 2 {
			t.Fatalf("it has %v", j.GetShards())
		}
	}
	f.on(keyspace.ShardRange{First: 1, Count: 2})
	if skewed, _ := sum(t, regions, "watershed_job_autoscale_state", "state=skewed"); skewed != 2 {
		t.Errorf("%v regions export the decision", skewed)
	}

	keys, want := strings.Fields("a b c d e f g h"), []string{}
	f.send(0, 500, keys...)
	for _, key := range append(keys, "x") {
		want = append(want, "1000 "+key+" n=1 s=2 r=1 false")
	}
	for _, r := range regions {
		r.awaitJob("toy", "the job to widen, and to say why", func(j *watershedv1.Job) bool {
			return j.GetShards().GetCount() == 6 && strings.Contains(j.GetLineage().GetRescale().GetReason(), "holds")
		})
		r.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED), want)
	}
}
