package region

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/flow/consistency"
	"github.com/watershed-db/watershed/region/flow/feeding"
	"github.com/watershed-db/watershed/region/node/integrity"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/node/replicaset"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

// openReplicas starts the replicas that the node holds.
func (n *Node) openReplicas() error {
	n.replicas = replicaset.New(replicaset.Options{
		Config: n.o.Config, Local: n.local, Host: n.host, Admission: n.admission, Logger: n.o.Logger,
		Open: n.openReplica, Attach: n.attach, Detach: n.detach,
	})
	return n.host.StartTogether(n.replicas.Open)
}

// shardConfig returns the configuration of a replica, whose shard began with a record of ownership.
func shardConfig(c config.Config, id int, first election.Record) shard.Config {
	self, _ := c.Member(c.Region)
	return shard.Config{
		Self: c.RegionID(), Regions: c.RegionIDs(), Shard: keyspace.ShardID(id), Shards: c.Shards, Found: first,
		Format: shard.Unfounded, Joins: self.Added, Witness: self.Witness, Witnesses: c.Witnesses(),
	}
}

// openReplica starts one replica, and founds its group where first says so. Without it, one that holds nothing waits to be admitted.
func (n *Node) openReplica(id int, first []group.Seat) error {
	c := n.o.Config
	r, err := replica.Open(replica.Options{
		Shard: shardConfig(c, id, n.admission.FirstOwnership()),
		Dir:   datadir.Shard(n.o.Config.Data, id), Found: first, Await: true,
		Host: n.host, Cache: n.cache, Merges: n.merges, Tables: n.tables, TableBytes: int64(c.Store.Table), Logger: n.o.Logger,
		EraseAfter: c.Store.EraseAfter.D(), CheckJob: migrate.CheckJob, Fatal: func(err error) { n.o.Fatal(n.noteOlder(err)) },
		ReadMemory: n.readMemory, TotalsMemory: n.caches, ViewMemory: n.viewMemory, BufferMemory: n.bufferMemory, Gate: n.gate, Meter: n.env.Meter,
		Room:    func() error { return n.checkDiskSpace(uint32(id)) },
		Numbers: func() (table.Actor, error) { return n.peers.Actor(keyspace.ShardID(id)) },
		Timely:  func(c shard.Command) error { return n.peers.CheckTimely(keyspace.ShardID(id), c) },
		Observe: func(c shard.Command, r shard.Result, took time.Duration) {
			n.commands.Observe(keyspace.ShardID(id), c, r, took)
			n.traceCommand(keyspace.ShardID(id), c, r, took)
		},
	})
	if err != nil {
		return n.noteOlder(err)
	}
	n.local.Set(keyspace.ShardID(id), r)
	n.admission.ReplicaOpened()
	return nil
}

// priceCommands tells the node's pacer how many replicas apply a command. All shards have about as many.
func (n *Node) priceCommands(ctx context.Context, r *replica.Replica) {
	for range clock.Rounds(ctx, time.Minute) {
		if m, err := r.Membership(); err == nil {
			n.env.Pacer.SetReplicas(len(m.Seats))
		}
	}
}

// attach registers the tasks that a replica runs while it leads.
func (n *Node) attach(r *replica.Replica) {
	peers := n.peers.Attach(r)
	r.Lead(func(ctx context.Context) { upkeep.Run(ctx, n.upkeep(r, peers)) })
	rows, folds := n.newEmission(r, peers), n.newFolding(r, peers)
	n.emissions.Store(r.Shard(), rows)
	owned := n.owners.attach(r, owner.Senders{Windows: rows, Folds: folds})
	if r.Shard() == 0 && !n.o.Config.Witness() {
		n.keepCatalog(r, owned)
	}
	feeders := feeding.New(feeding.Config{Replica: r, Shards: n.env.Router, Courier: n.courier, Pacer: n.env.Pacer, Gate: n.gate,
		Memory: n.feedMemory, Slow: n.slowCores, Cache: n.caches, Logger: n.o.Logger, Metrics: n.feedingMetrics, Meter: n.env.Meter})
	r.Lead(func(ctx context.Context) { n.priceCommands(ctx, r) })
	flips := n.newAutoflip(r, owned)
	n.watchAbsence(r, peers, flips)
	steps := consistency.New(consistency.Config{Replica: r, Shards: n.env.Router, Ends: n.server.EndsIn,
		Demand: n.server.DemandFlush, Pacer: n.env.Pacer, Logger: n.o.Logger, Metrics: n.consistencyMetrics})
	n.watchStalls(r, rows.Due, feeders.Due, steps.Due, folds.Due, peers.Due)
	sends := &sender{n, r, flips, func() []stall.Observation { return append(rows.Due(), folds.Due()...) }}
	r.Lead(func(ctx context.Context) { n.sinkWatch.Follow(ctx, sends) })
	if !n.o.Config.Witness() {
		r.Lead(feeders.Run)
		r.Lead(steps.Run)
	}
	if n.o.Parts.Sinks != nil && n.o.Parts.Folds != nil {
		r.Lead(func(ctx context.Context) { folds.Run(ctx, owned) })
	}
	if n.o.Parts.Sinks != nil {
		r.Lead(func(ctx context.Context) {
			if n.awaitRecentCatalog(ctx, r) {
				rows.Run(ctx, owned)
			}
		})
	}
}

// detach forgets a replica that is being deleted.
func (n *Node) detach(id keyspace.ShardID) {
	n.peers.Detach(id)
	n.owners.detach(id)
	n.emissions.Delete(id)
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
		Alone: func() bool {
			now, err := r.Membership()
			return err == nil && len(now.Seats) == 1
		},
		Catalog: func() *catalog.Catalog { return n.env.Router.State(0).Catalog() },
		Replica: r, Peers: peers, CheckEvery: n.o.CheckEvery, UnreachableAfter: n.o.Config.Peers.UnreachableAfter.D(),
		LeaderUptime: r.LeaderUptime, Wall: n.owners.wall.Settled, Poller: &n.poller, Logger: n.o.Logger.Named("upkeep"),
	}
}

// nodeIDs lists the region's nodes.
func (n *Node) nodeIDs() []string {
	return lists.Map(n.env.Router.Nodes(), func(x router.Node) string { return x.ID })
}

// tellRegions returns the node's router.Options.TellRegions. The router is made before the peers.
func (n *Node) tellRegions() func(keyspace.ShardID, crdt.GenerationID) {
	if len(n.o.Config.Regions) < 2 {
		return nil
	}
	return func(id keyspace.ShardID, generation crdt.GenerationID) { n.peers.Watch(id, generation) }
}

// withinBulk returns coordinator.Options.WithinBulk.
func (n *Node) withinBulk(first *replica.Replica) func(context.Context, *shard.State, *shard.Generation) (bool, error) {
	return func(ctx context.Context, st *shard.State, g *shard.Generation) (bool, error) {
		return consistency.IsWithinBulk(ctx, n.env.Router, st, first.Config(), g)
	}
}
