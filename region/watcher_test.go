package region

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// watch begins to watch the toy job, and returns once the node has promised to tell every change.
func (c *cluster) watch(ctx context.Context, node int) (watershedv1.StateService_WatchClient, error) {
	stream, err := watershedv1.NewStateServiceClient(c.conn(node)).Watch(ctx, &watershedv1.WatchRequest{
		Selection: &watershedv1.Selection{Job: "toy"},
	})
	if err != nil {
		return nil, err
	}
	m, err := stream.Recv()
	if err == nil && m.GetColumns() == nil {
		err = errors.New("the watch does not begin with its columns")
	}
	return stream, err
}

// awaitWatch begins a watch again, as clients do, while a node is too slow to answer.
func (c *cluster) awaitWatch(ctx context.Context, node int) (stream watershedv1.StateService_WatchClient) {
	c.t.Helper()
	until(c.t, "a watch", func(context.Context) (err error) {
		if stream, err = c.watch(ctx, node); err != nil && status.Code(err) != codes.Unavailable {
			c.t.Fatal(err)
		}
		return err
	})
	return stream
}

// keyIn returns a key of a shard.
func (c *cluster) keyIn(id keyspace.ShardID) string {
	for i := 0; ; i++ {
		if k := fmt.Sprint("k", i); keyspace.ShardOf(crdt.Text(k).AppendKey(nil), c.config.Shards) == id {
			return k
		}
	}
}

// TestAWatchBeginsWhenAllShardsAreWatched: what a client is told first promises it every change from then on, so it comes when
// the shards that other nodes hold are watched as well, and not while nobody watches one.
func TestAWatchBeginsWhenAllShardsAreWatched(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 4)
	applied := c.apply(0, toyJob)
	f := c.feed(applied.Job.Generation, 0)
	var there keyspace.ShardID
	for c.nodes[0].node.local.Get(there) != nil {
		there++
	}
	key := c.keyIn(there)
	f.send(0, 500, key)
	for n := int64(2); n < 6; n++ {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		stream := c.awaitWatch(ctx, 0)
		f.send(0, 500, key)
		for told := int64(0); told < n; {
			m, err := stream.Recv()
			if err != nil {
				t.Fatalf("the change to %d is not told: %v", n, err)
			}
			for _, r := range m.GetRows() {
				told = r.GetValues()[0].GetInt()
			}
		}
		cancel()
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c.stop(1)
	if _, err := c.watch(ctx, 0); status.Code(err) != codes.Unavailable {
		t.Errorf("a watch begins while nobody watches shard %d: %v", there, err)
	}
}

// TestWatchersOutliveARebuild: a replica that is dropped and taken again has lost no job, and its watchers hear of what comes then.
func TestWatchersOutliveARebuild(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	applied := c.apply(0, toyJob)
	f := c.feed(applied.Job.Generation, 0)
	f.send(0, 500, "x")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	const node = 2
	var stream watershedv1.StateService_WatchClient
	begin := func() { stream = c.awaitWatch(ctx, node) }
	begin()
	for round := int64(2); round < 5; round++ {
		until(t, "rebuild", func(ctx context.Context) error {
			_, err := watershedv1.NewClusterServiceClient(c.conn(0)).Rebuild(ctx, &watershedv1.RebuildRequest{
				Node: c.config.Nodes[node].ID, Shards: []uint32{0}, Whole: true,
			})
			return err
		})
		f.send(0, 500, "x")
		for told := int64(0); told < round; {
			m, err := stream.Recv()
			switch status.Code(err) {
			case codes.OK:
			case codes.Unavailable: // it may come again, and then hears of what changes next
				begin()
				f.send(0, 500, "x")
				continue
			default:
				t.Fatalf("after %d of a rebuilt replica: %v", told, err)
			}
			for _, r := range m.GetRows() {
				told = r.GetValues()[0].GetInt()
			}
		}
	}
}

// TestWatchersHearOfDamage: a replica that is out tells nothing more, so its watchers are forwarded, and find another one.
func TestWatchersHearOfDamage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	applied := c.apply(0, toyJob)
	f := c.feed(applied.Job.Generation, 0)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	const node = 2
	stream := c.awaitWatch(ctx, node)
	var err error
	r := c.nodes[node].node.local.Get(0)
	r.Quarantine(fmt.Errorf("%w: for a test", keyspace.ErrCorrupt))
	for err == nil {
		_, err = stream.Recv()
	}
	if status.Code(err) != codes.Unavailable {
		t.Fatalf("the watch of a damaged replica ends with %v", err)
	}
	begun := time.Now()
	if stream, err = c.watch(ctx, node); err != nil {
		t.Fatalf("after %v: %v", time.Since(begun), err)
	}
	f.send(0, 500, c.keyIn(0))
	if m, err := stream.Recv(); err != nil || len(m.GetRows()) != 1 {
		t.Errorf("%v, %v", m, err)
	}
}
