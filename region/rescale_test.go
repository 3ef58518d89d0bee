package region

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func (c *cluster) rescale(in *watershedv1.RescaleRequest) (*watershedv1.RescaleResponse, error) {
	in.Name = "toy"
	return watershedv1.NewLifecycleServiceClient(c.conn(0)).Rescale(c.t.Context(), in)
}

func (c *cluster) awaitRescale(phase catalog.Phase) (r *catalog.Rescale) {
	c.t.Helper()
	until(c.t, "the rescale to be "+phase.String(), func(context.Context) error {
		l, _ := c.nodes[0].node.local.Get(0).State().Catalog().Lineage("toy")
		if r = l.Rescale; r == nil || r.Phase != phase {
			return fmt.Errorf("it is %+v", r)
		}
		return nil
	})
	return r
}

// No worker runs, so the rows can only have been copied.
func TestAWidenedJobHasItsRowsAndItsWatchers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 8)
	f := c.feed(c.apply(0, toyJob+"\nparallelism: 1").GetJob().GetGeneration(), 0).on(keyspace.ShardRange{First: 1, Count: 1})
	keys := strings.Fields("a b c d e f g h")
	f.send(0, 500, keys...)
	for i, shards := range []keyspace.ShardRange{{First: 1, Count: 2}, {First: 4, Count: 4}, keyspace.AllShards(8)} {
		if i == 1 {
			c.apply(0, strings.Replace(toyJob, "toy", "other", 1)+"\nparallelism: 1") // it gets shard 3
		}
		watch := c.awaitWatch(t.Context(), 0)
		_, err := c.rescale(&watershedv1.RescaleRequest{Parallelism: uint32(shards.Count)})
		if err != nil {
			t.Fatal(err)
		}
		r := c.awaitRescale(catalog.Done)
		if r.ToShards != shards {
			t.Fatalf("it is on %v, want %v", r.ToShards, shards)
		}
		for err == nil {
			_, err = watch.Recv()
		}
		wantRefusal(t, err, codes.Unavailable, "try again") // after which clients reconnect
		f.id = r.To
		f.on(shards).send(0, 500, keys...)
		c.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED), lists.Map(keys, func(key string) string {
			return fmt.Sprintf("1000 %s n=%d s=%d r=%[2]d false", key, i+2, 2*(i+2))
		}))
	}
}

func TestARescaleGivesWayBeforeTheDiskIsFull(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 40)
	c := newClustersWith(t, 1, 2, func(o *Options) {
		o.Config.Store.MinFree = 1 << 30
		o.StatFS = func(string) (limit.Space, error) { return limit.Space{Total: 1 << 41, Free: free.Load()}, nil }
	}, "a")[0]
	c.feed(c.apply(0, toyJob).GetJob().GetGeneration(), 0).send(0, 500, "a")
	_, err := c.rescale(&watershedv1.RescaleRequest{Parallelism: 3})
	wantRefusal(t, err, codes.InvalidArgument, "expected 1 to 2")
	if _, err := c.rescale(&watershedv1.RescaleRequest{Parallelism: 1}); err != nil { // without a worker it never catches up
		t.Fatal(err)
	}
	free.Store(1100 << 20)
	if r := c.awaitRescale(catalog.Cancelled); !strings.Contains(r.Failure, "1100 MiB free") {
		t.Errorf("its failure is %q", r.Failure)
	}
	_, err = c.rescale(&watershedv1.RescaleRequest{Parallelism: 1})
	wantRefusal(t, err, codes.FailedPrecondition, "1100 MiB free")
}

// Shard 0 has no outbox of a narrow job, so its horizon does not wait for a sink that is down.
func TestANarrowJobsReplayHasAllWindowsThatItsShardsKeep(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	id := c.apply(0, toyJob+"\nparallelism: 1").GetJob().GetGeneration()
	for partition := range int32(2) {
		f := c.feed(id, partition).on(keyspace.ShardRange{First: 1, Count: 1})
		f.advance(0, 0, f.flush(1e9, "a")[0])
	}
	if _, err := c.nodes[0].node.local.Get(0).Propose(t.Context(), &shard.Horizon{Generation: crdt.GenerationID(id), H: 5000}); err != nil {
		t.Fatal(err)
	}
	out, err := watershedv1.NewLifecycleServiceClient(c.conn(0)).Replay(t.Context(), &watershedv1.ReplayRequest{Name: "toy", DryRun: true})
	if err != nil || out.GetLineage().GetGenerations()[1].StartMs != nil {
		t.Errorf("the replay leaves out windows: %v, %v", out, err)
	}
}
