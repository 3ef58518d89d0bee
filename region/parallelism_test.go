package region

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// With four nodes, some lack a replica of the job's shards.
func TestANarrowJobIsServedByEveryNodeAndUnknownToOtherShards(t *testing.T) {
	t.Parallel()
	c, shards := newCluster(t, 4, 6), keyspace.ShardRange{First: 3, Count: 2}
	c.apply(0, strings.Replace(rankedToy, "toy", "other", 1)+"parallelism: 2")
	id := c.apply(0, rankedToy+"parallelism: 2").GetJob().GetGeneration()
	first, second := c.feed(id, 0).on(shards), c.feed(id, 1).on(shards)
	first.send(0, 500, "x", "x", "x", "y", "z", "w")
	second.send(0, 500, "z")
	first.send(0, 1500, "y")
	second.send(0, 1500, "y")
	for i, n := range c.nodes {
		c.expect(i, toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED), []string{"1000 x n=1 s=3 r=1 true", "1000 z n=2 s=2 r=1 true", "2000 y n=1 s=2 r=1 false"})
		for _, r := range n.node.local.All() {
			if g := r.State().Generation(crdt.GenerationID(id)); g != nil && !shards.Tracks(r.Shard()) {
				t.Errorf("shard %d was told of the job", r.Shard())
			}
		}
	}
	until(t, "job show to list the job's shards", func(ctx context.Context) error {
		shown, err := watershedv1.NewJobServiceClient(c.conn(1)).Show(ctx, &watershedv1.ShowJobRequest{Name: "toy"})
		if err != nil {
			return err
		}
		j, listed := shown.GetJob(), lists.Map(shown.GetShards(), (*watershedv1.ShardState).GetShard)
		if !slices.Equal(listed, []uint32{3, 4}) || j.GetShards().GetFirst() != 3 || strings.Contains(fmt.Sprint(j.GetWarnings()), "shard") {
			return fmt.Errorf("it has %v, the states of %v, and the warnings %q", j.GetShards(), listed, j.GetWarnings())
		}
		return nil
	})
}

func TestANarrowJobsShardsGetDifferentLeaders(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 6)
	c.apply(0, toyJob+"\nparallelism: 3")
	until(t, "each node to lead one of the job's shards", func(context.Context) error {
		for i, n := range c.nodes {
			if !slices.ContainsFunc([]keyspace.ShardID{1, 2, 3}, func(id keyspace.ShardID) bool { return n.node.local.Get(id).IsLeader() }) {
				return fmt.Errorf("node %d leads none", i)
			}
		}
		return nil
	})
}

func TestAFileThatAsksForOtherShardsThanItGetsIsTold(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.apply(0, toyJob+"\nparallelism: 1")
	for file, want := range map[string]string{
		toyJob + "\nparallelism: 2":                                    "the job keeps its parallelism of 1",
		strings.Replace(toyJob, "toy", "wide", 1) + "\nparallelism: 9": "number of shards is 3",
	} {
		if got := fmt.Sprint(c.apply(0, file).GetWarnings()); !strings.Contains(got, want) {
			t.Errorf("the warnings are %s, want %q", got, want)
		}
	}
	byShard := toyJob + "\nemit: {from: owner, sinks: [{kafka: {topic: out, partition_by: shard}}]}"
	_, err := watershedv1.NewJobServiceClient(c.conn(0)).Apply(t.Context(), &watershedv1.ApplyJobRequest{File: []byte(byShard)})
	wantRefusal(t, err, codes.InvalidArgument, "runs on 1 of the 3 shards, and this file needs all")
}

func TestANarrowJobIsWatchedAndReadByKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 4)
	f := c.feed(c.apply(0, toyJob+"\nparallelism: 2").GetJob().GetGeneration(), 0).on(keyspace.ShardRange{First: 1, Count: 2})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	watch, keys := c.awaitWatch(ctx, 0), strings.Fields("a b c d e f")
	f.send(0, 500, keys...)
	for rows := 0; rows < len(keys); {
		m, err := watch.Recv()
		if err != nil {
			t.Fatal(err)
		}
		rows += len(m.GetRows())
	}
	for _, key := range keys {
		scan := toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED)
		scan.Selection.Key = filter(key, true)
		c.expect(0, scan, []string{"1000 " + key + " n=1 s=2 r=1 false"})
	}
}
