package region

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/limit"
	"github.com/watershed-db/watershed/region/metrics"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/upkeep"
)

// peers is a node's part in the exchange with other regions.
type peers struct {
	env    *Env
	check  time.Duration // how far apart replicas are compared; 0: as upkeep says
	id     peer.Identity
	links  *peer.Links
	logger hclog.Logger
	shards []atomic.Pointer[peer.Shard] // of the replicas that are here
	server *peer.Server
	// directory knows where the other regions' nodes are.
	directory *peer.Directory
	prove     peer.Prover
	began     time.Time
	metrics   *metrics.Peers
}

func newPeers(env *Env, check time.Duration, queue *limit.Limit, prove peer.Prover) *peers {
	c := env.Config
	id := peer.Identity{Deployment: c.Deployment, Self: c.RegionID(), Shards: c.Shards,
		Registry: func() *registry.Registry { return env.Router.State(0).Registry() }}
	for _, r := range c.Regions {
		id.Members = append(id.Members, peer.Member{Region: crdt.RegionID(r.Name), Number: r.Member, Addresses: r.GRPC, Witness: r.Witness})
	}
	p := &peers{env: env, check: check, id: id, links: peer.NewLinks().Secure(env.Guard.DialOptions), logger: env.Logger.Named("peer"),
		prove: peer.InTurns(prove), began: time.Now()}
	p.directory = peer.NewDirectory(id)
	p.shards = make([]atomic.Pointer[peer.Shard], c.Shards)
	p.server = peer.NewServer(id, func(n uint32) (*peer.Shard, group.Member) {
		leader, _ := env.Router.Leader(keyspace.ShardID(n))
		return p.shards[n].Load(), group.Member{ID: leader.ID}
	}, env.Router.Address, queue, p.logger)
	p.metrics = &metrics.Peers{Router: env.Router, Directory: p.directory, Server: p.server,
		Shard: func(id keyspace.ShardID) *peer.Shard { return p.shards[id].Load() }}
	return p
}

// attach makes a replica, while it leads, pull from other regions and run its shard's upkeep.
func (p *peers) attach(r *replica.Replica) *peer.Shard {
	s := peer.New(peer.Options{
		Identity: p.id, Replica: r, Links: p.links, Logger: p.logger, Addresses: p.directory.Addresses, Prove: p.prove, Vouched: true,
		Steady: r.Steady,
		Stopped: func(ctx context.Context, s *shard.SourceStopped) {
			if _, err := p.env.Router.Propose(ctx, 0, s); err != nil && !errors.Is(err, context.Canceled) {
				p.logger.Warn("could not record as stopped a source whose history differs between two regions",
					"source", s.Source, "error", err)
			}
		},
	})
	p.shards[r.Shard()].Store(s)
	r.Lead(s.Run)
	r.Lead(func(ctx context.Context) {
		upkeep.Run(ctx, upkeep.Options{
			Compare: func(ctx context.Context, index uint64, chain crdt.Hash) upkeep.Comparison {
				return compare(ctx, p.env, r, index, chain)
			},
			Registry: func() *registry.Registry { return p.env.Router.State(0).Registry() },
			Replica:  r, Peers: s, CheckEvery: p.check, UnreachableAfter: p.env.Config.Peers.UnreachableAfter.D(), Logger: p.env.Logger.Named("upkeep"),
			Steady: r.Steady,
		})
	})
	return s
}

// detach forgets a replica that is being removed.
func (p *peers) detach(id keyspace.ShardID) {
	if s := p.shards[id].Swap(nil); s != nil {
		p.metrics.Forget(s)
	}
}

// ahead lists the sources of which another region may have taken more than a shard that this node leads. A region that was
// down as a whole may have had its sources continued by another one: for a while after its nodes have started, one
// that was not heard yet counts as ahead.
func (p *peers) ahead(id keyspace.ShardID, generation crdt.GenerationID) []crdt.Source {
	s := p.shards[id].Load()
	if s == nil {
		return nil
	}
	return s.Ahead(generation, time.Since(p.began) >= p.env.Config.Peers.UnreachableAfter.D())
}

// numbers returns the actor that numbers what this region writes to tables on a shard that this node leads; see peer.Shard.
func (p *peers) numbers(id keyspace.ShardID) (table.Actor, error) {
	s := p.shards[id].Load()
	if s == nil {
		return 0, fmt.Errorf("%w: shard %d is not open yet", group.ErrUnavailable, id)
	}
	return s.Numbers(p.env.Config.Peers.UnreachableAfter.D())
}

// timely fails if a command would move time on too early on a shard that this node leads; see peer.Shard.
func (p *peers) timely(id keyspace.ShardID, c shard.Command) error {
	if s := p.shards[id].Load(); s != nil {
		return s.Timely(c)
	}
	return nil
}

// lag tells how far a shard that this node leads is behind other regions.
func (p *peers) lag(id keyspace.ShardID) []*watershedv1.PeerLag {
	here, s := p.env.Router.Replica(id), p.shards[id].Load()
	if here == nil || s == nil || !here.IsLeader() {
		return nil
	}
	unreachable := here.State().Unreachable
	var out []*watershedv1.PeerLag
	for _, v := range s.Peers() {
		level := int64(-1)
		if !v.Level.IsZero() {
			level = time.Since(v.Level).Milliseconds()
		}
		out = append(out, &watershedv1.PeerLag{
			Region: string(v.Region), Reachable: !slices.Contains(unreachable, v.Region), SilentMs: time.Since(v.Heard).Milliseconds(),
			RecordsBehind: v.Behind, TablesBehind: v.Tables, LevelMs: level, Unproved: v.Unproved,
		})
	}
	return out
}

// waiting returns the largest number of bytes that any stream has waiting to be proposed.
func (p *peers) waiting() (most int64) {
	for i := range p.shards {
		if s := p.shards[i].Load(); s != nil {
			most = max(most, s.Waiting())
		}
	}
	return most
}
