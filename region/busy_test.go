package region

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard"
)

// These writes together take longer than one try at another node, and longer than `raft.propose` in these tests.
const (
	applyTakes   = 700 * time.Millisecond
	writesBehind = 6
)

// busyPartitions is enough for a write from each until the reads have given up.
const busyPartitions = 100

// overload makes each replica of a shard take applyTakes for a write of the job toy, and sends writes at that rate. So the shard makes
// progress, but stays behind its log until the test ends. It returns when the shard is behind.
func (w *twins) overload(id keyspace.ShardID, generation []byte) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var writers sync.WaitGroup
	w.t.Cleanup(func() { cancel(); writers.Wait() })
	for _, n := range w.nodes {
		if r := n.node.local.Get(id); r != nil {
			w.t.Cleanup(r.Observe(func(shard.Change) { clock.Sleep(ctx, applyTakes) }))
		}
	}
	write := func(partition int32) { // each has a partition of its own, so they may arrive in any order
		in := &regionv1.AdvanceRequest{Deployment: "test", Shard: uint32(id), Advance: w.feed(generation, partition).flush(500, w.keyOn(id))[id]}
		for node := range w.nodes { // only the leader accepts it, and its response is late
			client := regionv1.NewShardServiceClient(w.conn(node))
			writers.Go(func() { _, _ = client.Advance(ctx, in) })
		}
	}
	writers.Go(func() {
		for n := int32(1); n < busyPartitions && (n <= writesBehind || clock.Sleep(ctx, applyTakes)); n++ {
			write(n)
		}
	})
	until(w.t, "the shard to be behind", func(context.Context) error {
		for _, n := range w.nodes {
			if r := n.node.local.Get(id); r != nil && r.IsLeader() && r.Status().Commit >= r.State().Index+writesBehind/2 {
				return nil
			}
		}
		return errors.New("it is not")
	})
}

// busyRegion returns three nodes with two shards, the job toy and the table visits. One of the shards is overloaded.
func busyRegion(t *testing.T, replicas int, busy keyspace.ShardID) *twins {
	t.Helper()
	w := &twins{cluster: newClustersWith(t, 3, 2, func(o *Options) {
		o.Config.Replication, o.Config.Raft.Propose = replicas, config.Duration(2*time.Second)
	}, "a")[0]}
	w.logs.partitions.Store(busyPartitions)
	w.table(0, "{name: visits, type: counter}")
	generation := w.apply(0, toyJob).GetJob().GetGeneration()
	w.feed(generation, 0).send(0, 500, "a", "b", "c", "d")
	for node := range w.nodes {
		until(t, "a first read", func(ctx context.Context) error { return w.scanToy(ctx, node) })
	}
	w.overload(busy, generation)
	return w
}

func (w *twins) scanToy(ctx context.Context, node int) error {
	rows, _, err := w.read(ctx, node, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE), nil)
	if err == nil && strings.Count(rows, ";") != 4 {
		return fmt.Errorf("the rows are %s", rows)
	}
	return err
}

// readOnce makes each read at each node, all at the same time. None is repeated.
func (w *twins) readOnce(reads map[string]func(ctx context.Context, node int) error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	var readers sync.WaitGroup
	for name, read := range reads {
		for node := range w.nodes {
			readers.Go(func() {
				if err := read(ctx, node); err != nil {
					w.t.Errorf("%s at node %d: %v", name, node, err)
				}
			})
		}
	}
	readers.Wait()
}

func TestReadsWaitForAShardThatStaysBehindItsLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		replicas int
		busy     keyspace.ShardID
	}{"the catalog's shard": {3, 0}, "a shard that two nodes lack": {1, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := busyRegion(t, c.replicas, c.busy)
			if c.replicas > 1 { // a new leader must first apply what its predecessor has committed
				until(t, "another leader", func(ctx context.Context) error {
					leader, _ := w.leader()
					return w.nodes[leader].node.local.Get(0).TransferLeadership(ctx, w.config.Nodes[(leader+1)%len(w.nodes)].ID)
				})
			}
			w.readOnce(map[string]func(context.Context, int) error{
				"a scan": w.scanToy,
				"a scan of a table": func(ctx context.Context, node int) error {
					stream, err := watershedv1.NewStateServiceClient(w.conn(node)).ScanTable(ctx, &watershedv1.ScanTableRequest{Table: "visits"})
					for err == nil {
						_, err = stream.Recv()
					}
					if errors.Is(err, io.EOF) {
						return nil
					}
					return err
				},
				"the list of tables": func(ctx context.Context, node int) error {
					_, err := watershedv1.NewTableServiceClient(w.conn(node)).List(ctx, &watershedv1.ListTablesRequest{})
					return err
				},
				"the offsets that a complete read waits for": func(ctx context.Context, node int) error {
					_, err := w.nodes[node].node.env.Router.Points(ctx, c.busy, crdt.GenerationID{})
					return err
				},
			})
		})
	}
}

func TestAReadOfANewJobWaitsForABusyShardToReceiveIt(t *testing.T) {
	t.Parallel()
	w := busyRegion(t, 3, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var applying sync.WaitGroup
	defer applying.Wait()
	defer cancel()
	applying.Go(func() { // it may wait for the shards too
		file := strings.Replace(toyJob, "toy", "new", 1)
		_, _ = watershedv1.NewJobServiceClient(w.conn(0)).Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(file)})
	})
	until(t, "the catalog to have the job", func(context.Context) error {
		if _, ok := w.nodes[0].node.env.Router.State(0).Catalog().Job("new"); !ok {
			return errors.New("it has not")
		}
		return nil
	})
	w.readOnce(map[string]func(context.Context, int) error{"a local scan": func(ctx context.Context, node int) error {
		in := toyScan(watershedv1.Consistency_CONSISTENCY_LOCAL)
		in.Selection.Job = "new"
		_, _, err := w.read(ctx, node, in, nil)
		return err
	}})
}
