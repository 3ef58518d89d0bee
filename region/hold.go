package region

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/internal/datadir"
	"github.com/watershed-db/watershed/region/internal/integrity"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/owner"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/placement"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/upkeep"
)

// goneSuffix ends the names of replicas' folders that are being deleted.
const goneSuffix = ".gone"

// founding returns the placement table that the region begins with, the same on every node that founds it.
func founding(c config.Config) (*placement.Table, error) {
	var nodes []placement.Node
	for _, n := range c.Known() {
		nodes = append(nodes, placement.Node{ID: n.ID, Raft: n.Raft, GRPC: n.GRPC, HTTP: n.HTTP, Zone: n.Zone, Weight: max(n.Weight, 1)})
	}
	return placement.Found(nodes, c.Shards, c.Replication)
}

// seats returns the first configuration of a shard's group.
func seats(t *placement.Table, shard int) []group.Seat {
	var out []group.Seat
	for _, n := range t.Nodes {
		if voter := slices.Contains(t.Shards[shard], n.ID); voter || t.Holds(n.ID, shard) {
			out = append(out, group.Seat{Member: group.Member{ID: n.ID, Address: n.Raft}, Voter: voter})
		}
	}
	return out
}

// openReplicas starts the replicas that this node holds, several at once: each may have some log to replay. A node that
// founds the region begins with its share of it, one that joins with shard 0, which tells it of the others.
func (n *Node) openReplicas() error {
	c := n.o.Config
	if err := n.finishDrops(); err != nil {
		return err
	}
	begun, err := datadir.Begun(c.Data)
	if err != nil {
		return err
	}
	mark, err := datadir.ReadRestore(c.Data)
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	fresh, decided := !begun, datadir.Founding(c.Data)
	founds := fresh && !c.Joins()
	if founds && !decided && mark == nil && (len(c.Nodes) > 1 || c.Join == config.JoinAuto) { // a restored node knows that the region is new
		n.entry.await(c)
	}
	if err := n.seed(); err != nil {
		return err
	}
	began, err := beginsWith(c, fresh && !decided)
	if err != nil {
		return err
	}
	n.founded.Store(began)
	if !fresh {
		n.restored, err = datadir.RestoredIndex(c.Data)
		if err != nil {
			return err
		}
	} else if mark != nil {
		n.restored = mark.Indexes[0]
	}
	var opening errgroup.Group
	opening.SetLimit(4)
	for i := range c.Shards {
		var first []group.Seat
		switch {
		case founds:
			if !n.founding.Holds(c.Node, i) {
				continue
			}
			if !n.entry.waits() {
				first = seats(n.founding, i)
			}
		case i != 0:
			if _, err := os.Stat(datadir.Shard(n.o.Config.Data, i)); err != nil {
				continue
			}
		}
		opening.Go(func() error { return n.openReplica(i, first) })
	}
	if err := opening.Wait(); err != nil {
		return err
	}
	if fresh && !n.entry.waits() {
		if err := datadir.MarkBegun(c.Data, n.restored); err != nil {
			return err
		}
	}
	return n.seeded()
}

// openReplica starts one replica, and founds its group where first says so. Without it, one that holds nothing waits for enter.
func (n *Node) openReplica(id int, first []group.Seat) error {
	c := n.o.Config
	self, _ := c.Member(c.Region)
	found := foundOwned(n.founded.Load().of(c))
	if mutant.On("founds-by-later-numbers") {
		found = foundOwned(c)
	}
	r, err := replica.Open(replica.Options{
		Shard: shard.Config{
			Self: c.RegionID(), Regions: c.RegionIDs(), Shard: keyspace.ShardID(id), Shards: c.Shards, Found: found, Joins: self.Added, Witness: self.Witness,
			Witnesses: c.Witnesses(),
		},
		Dir: datadir.Shard(n.o.Config.Data, id), Found: first, Await: true,
		Host: n.host, Cache: n.cache, TableBytes: int64(c.Store.Table), Fatal: n.o.Fatal, Logger: n.o.Logger,
		Room:    func() error { return n.room(uint32(id)) },
		Numbers: func() (table.Actor, error) { return n.peers.Numbers(keyspace.ShardID(id)) },
		Timely:  func(c shard.Command) error { return n.peers.Timely(keyspace.ShardID(id), c) },
		Observe: func(c shard.Command, r shard.Result, took time.Duration) {
			n.commands.Observe(keyspace.ShardID(id), c, r, took)
			n.traceCommand(keyspace.ShardID(id), c, r, took)
		},
	})
	if err != nil {
		return err
	}
	n.local.Set(keyspace.ShardID(id), r)
	if !mutant.On("opened-in-silence") {
		clock.Wake(n.opened)
	}
	return nil
}

// attach registers the tasks that a replica runs while it leads.
func (n *Node) attach(r *replica.Replica) {
	peers := n.peers.Attach(r)
	r.Lead(func(ctx context.Context) { upkeep.Run(ctx, n.upkeep(r, peers)) })
	rows, folds := n.rows(r, peers), n.folds(r, peers)
	owned := n.owners.attach(r, owner.Senders{Windows: rows, Folds: folds})
	n.watchStalls(r, rows, folds, peers)
	if n.o.Parts.Sinks != nil && n.o.Parts.Folds != nil {
		r.Lead(func(ctx context.Context) { folds.Run(ctx, owned) })
	}
	if n.o.Parts.Sinks != nil {
		r.Lead(func(ctx context.Context) { rows.Run(ctx, owned) })
	}
}

// upkeep returns what the periodic tasks of a shard's leader work with.
func (n *Node) upkeep(r *replica.Replica, peers *peer.Shard) upkeep.Options {
	replicas := integrity.Comparer{
		Deployment: n.o.Config.Deployment, Node: n.o.Config.Node, Router: n.env.Router, Conns: n.env.Conns, Logger: n.o.Logger,
	}
	return upkeep.Options{
		Compare: func(ctx context.Context, index uint64, chain crdt.Hash) upkeep.Comparison {
			return replicas.Compare(ctx, r, index, chain)
		},
		Registry: func() *registry.Registry { return n.env.Router.State(0).Registry() },
		Replica:  r, Peers: peers, CheckEvery: n.o.CheckEvery, UnreachableAfter: n.o.Config.Peers.UnreachableAfter.D(),
		Steady: r.Steady, Logger: n.o.Logger.Named("upkeep"),
	}
}

// dropReplica closes a replica and deletes its data. The folder is renamed first, so after a crash in between, the rest is
// deleted at the next start, and a half-deleted replica is never opened.
func (n *Node) dropReplica(id int) error {
	r := n.local.Get(keyspace.ShardID(id))
	n.local.Set(keyspace.ShardID(id), nil)
	n.peers.Detach(keyspace.ShardID(id))
	n.owners.detach(keyspace.ShardID(id))
	if err := r.Close(); err != nil {
		return err
	}
	if err := os.Rename(datadir.Shard(n.o.Config.Data, id), datadir.Shard(n.o.Config.Data, id)+goneSuffix); err != nil {
		return fmt.Errorf("drop shard %d: %w", id, err)
	}
	if err := durable.SyncFolder(filepath.Dir(datadir.Shard(n.o.Config.Data, id))); err != nil {
		return err
	}
	return n.deleteDropped(id)
}

func (n *Node) deleteDropped(id int) error {
	if err := n.host.Drop(uint32(id)); err != nil {
		return err
	}
	if err := os.RemoveAll(datadir.Shard(n.o.Config.Data, id) + goneSuffix); err != nil {
		return fmt.Errorf("drop shard %d: %w", id, err)
	}
	return nil
}

// finishDrops deletes what a crash has left of replicas that were being deleted.
func (n *Node) finishDrops() error {
	entries, err := os.ReadDir(filepath.Join(n.o.Config.Data, datadir.ShardsFolder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("data folder: %w", err)
	}
	for _, e := range entries {
		name, gone := strings.CutSuffix(e.Name(), goneSuffix)
		if id, err := strconv.Atoi(name); gone && err == nil {
			if err := n.deleteDropped(id); err != nil {
				return err
			}
		}
	}
	return nil
}
