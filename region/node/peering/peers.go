package peering

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/compression"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// Options says what Peers work with.
type Options struct {
	Config config.Config
	Router *router.Router
	Conns  *router.Conns // to nodes of any region
	Guard  *access.Guard
	Queue  *limit.Limit  // bounds what waits for other regions
	Memory budget.Memory // may be nil; see peer.Options
	Prove  peer.Prover   // may be nil; see peer.Options
	Logger hclog.Logger
}

// Peers is a node's part in the exchange with other regions.
type Peers struct {
	Server    *peer.Server    // serves other regions
	Directory *peer.Directory // knows where their nodes are
	Liveness  *liveness.Watch // knows which of them are down
	Metrics   *metrics.Peers
	// Compressor is nil if compression is turned off.
	Compressor *compression.Compressor

	o      Options
	id     peer.Identity
	links  *peer.Links
	pulses *router.Conns // of Liveness
	logger hclog.Logger
	shards []atomic.Pointer[peer.Shard] // of the replicas that are here
	prove  peer.Prover
	began  time.Time
	older  sync.Map // see FindOlder

	copying     chan struct{}  // see peer.Options
	suspensions []atomic.Int32 // by shard; see Suspend
}

// copiesAtOnce is how many shards of a node may copy a changed job's state. All together would take the cores from the serving job.
const copiesAtOnce = 2

// New returns Peers without replicas.
func New(o Options) *Peers {
	c := o.Config
	id := peer.Identity{Deployment: c.Deployment, Self: c.RegionID(), Shards: c.Shards,
		Catalog: func() *catalog.Catalog { return o.Router.State(0).Catalog() }}
	id.Format = func() uint32 {
		if st := o.Router.State(0); st != nil {
			return st.Format
		}
		return shard.Unfounded
	}
	for _, r := range c.Regions {
		id.Members = append(id.Members, peer.Member{Region: crdt.RegionID(r.Name), Number: r.Member, Addresses: r.GRPC, Witness: r.Witness})
	}
	p := &Peers{copying: make(chan struct{}, copiesAtOnce), o: o, logger: o.Logger.Named("peer"),
		prove: peer.InTurns(o.Prove), began: time.Now()}
	id.Cluster = peer.NewCluster(p.loadCluster())
	id.Older = p.isOlder
	p.id = id
	if c.Peers.Compression != config.NoCompression {
		p.Compressor = new(compression.Compressor)
	}
	p.links = peer.NewLinks().Secure(c.Deployment, p.DialOptions, p.logger)
	p.LimitBulk(c.Peers.BulkRate)
	p.Directory = peer.NewDirectory(id)
	p.openLiveness()
	p.shards = make([]atomic.Pointer[peer.Shard], c.Shards)
	p.suspensions = make([]atomic.Int32, c.Shards)
	p.Server = peer.NewServer(id, func(n uint32) (*peer.Shard, group.Member) {
		leader, _ := o.Router.Leader(keyspace.ShardID(n))
		return p.shards[n].Load(), group.Member{ID: leader.ID}
	}, o.Router.Address, o.Queue, p.logger)
	p.Metrics = &metrics.Peers{Router: o.Router, Directory: p.Directory, Server: p.Server, Liveness: p.Liveness, Compressor: p.Compressor,
		Shard: func(id keyspace.ShardID) *peer.Shard { return p.shards[id].Load() }}
	return p
}

// Version returns the version of the protocol in which this node exchanges state.
func (p *Peers) Version() uint32 { return p.id.Version() }

// DialOptions secures and compresses a connection that replicates with another region. Connections that forward the calls of clients
// don't use it, so that no credentials are compressed together with data.
func (p *Peers) DialOptions(region string) []grpc.DialOption {
	secured := p.o.Guard.Identity().Credentials(region, nil)
	return append(p.o.Guard.DialOptions(region), grpc.WithTransportCredentials(p.Compressor.Over(secured)))
}

// Attach makes a replica, while it leads, pull from other regions.
func (p *Peers) Attach(r *replica.Replica) *peer.Shard {
	s := peer.New(peer.Options{
		Identity: p.id, Replica: suspendable{r, &p.suspensions[r.Shard()]},
		Links: p.links, Logger: p.logger, Addresses: p.Directory.Addresses, Prove: p.prove, Vouched: true,
		LeaderUptime: r.LeaderUptime, Memory: p.o.Memory, Copying: p.copying, FromParent: p.fromParent,
		Watched: func(ctx context.Context, id crdt.GenerationID) {
			p.o.Router.FollowForPeer(ctx, r.Shard(), id)
		},
		Stopped: func(ctx context.Context, s *shard.SourceStopped) {
			if _, err := p.o.Router.Propose(ctx, 0, s); err != nil && !errors.Is(err, context.Canceled) {
				p.logger.Warn("could not record as stopped a source whose history differs between two regions",
					"source", s.Source, "error", err)
			}
		},
	})
	p.shards[r.Shard()].Store(s)
	r.Lead(s.Run)
	return s
}

// Watch is a router.Options.TellRegions.
func (p *Peers) Watch(id keyspace.ShardID, generation crdt.GenerationID) {
	if s := p.shards[id].Load(); s != nil {
		s.Watch(generation)
	}
}

// Detach forgets a replica that is being removed.
func (p *Peers) Detach(id keyspace.ShardID) {
	if s := p.shards[id].Swap(nil); s != nil {
		p.Metrics.Forget(s)
	}
}

// Ahead lists the sources of which another region may have taken more than a shard that this node leads. A region that was
// down as a whole may have had its sources continued by another one: for a while after its nodes have started, one
// that was not heard yet counts as ahead.
func (p *Peers) Ahead(id keyspace.ShardID, generation crdt.GenerationID) []crdt.Source {
	s := p.shards[id].Load()
	if s == nil {
		return nil
	}
	return s.Ahead(generation, time.Since(p.began) >= p.o.Config.Peers.UnreachableAfter.D())
}

// Reported lists the sources of a generation that other regions have in shard 0, which this node leads. It is not ok while there are
// such regions, and none has reported on the generation.
func (p *Peers) Reported(generation crdt.GenerationID) (sources []crdt.Source, ok bool) {
	s := p.shards[0].Load()
	if s == nil {
		return nil, false
	}
	reports := s.Reports()
	for _, report := range reports {
		if told := report.Told[generation]; told != nil {
			ok = true
			for source := range told.Points.All() {
				sources = append(sources, source)
			}
		}
	}
	return sources, ok || len(reports) == 0
}

// Holders lists the other regions that have any of some sources of a generation in shard 0, which this node leads. It is not ok while a
// region that may be up has not reported.
func (p *Peers) Holders(generation crdt.GenerationID, sources []crdt.Source) (regions []crdt.RegionID, ok bool) {
	s := p.shards[0].Load()
	if s == nil {
		return nil, false
	}
	for _, report := range s.Reports() {
		if !report.Connected {
			if time.Since(p.began) < p.o.Config.Peers.UnreachableAfter.D() {
				return nil, false
			}
			continue
		}
		told := report.Told[generation]
		if told != nil && slices.ContainsFunc(sources, func(s crdt.Source) bool { _, has := told.Points.Point(s); return has }) {
			regions = append(regions, report.Region)
		}
	}
	return regions, true
}

// Actor returns the actor that numbers what this region writes to tables on a shard that this node leads; see peer.Shard.
func (p *Peers) Actor(id keyspace.ShardID) (table.Actor, error) {
	s := p.shards[id].Load()
	if s == nil {
		return 0, fmt.Errorf("%w: shard %d is not open yet", group.ErrUnavailable, id)
	}
	return s.Numbers()
}

// CheckTimely fails if a command would move time on too early on a shard that this node leads; see peer.Shard.
func (p *Peers) CheckTimely(id keyspace.ShardID, c shard.Command) error {
	if s := p.shards[id].Load(); s != nil {
		return s.Timely(c)
	}
	return nil
}

// Lag tells how far a shard that this node leads is behind other regions.
func (p *Peers) Lag(id keyspace.ShardID) []*watershedv1.PeerLag {
	here, s := p.o.Router.Replica(id), p.shards[id].Load()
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
			RecordsBehind: v.Behind, TablesBehind: v.Tables, LevelMs: level, Unproved: v.Unproved, Traffic: encodeTraffic(v.Traffic),
		})
	}
	return out
}

func encodeTraffic(t peer.Traffic) *watershedv1.PeerTraffic {
	out := new(watershedv1.PeerTraffic)
	if t.Backlog >= 0 {
		out.BacklogBytes = &t.Backlog
	}
	if t.CatchUp >= 0 {
		out.CatchUpMs = new(t.CatchUp.Milliseconds())
	}
	for name, job := range t.Jobs {
		if job.Rate >= 1 || job.Backlog > 0 {
			out.Jobs = append(out.Jobs, &watershedv1.JobTraffic{Job: name, BytesPerSecond: math.Round(job.Rate), BacklogBytes: job.Backlog})
		}
	}
	out.Jobs = summary.Busiest(out.Jobs)
	return out
}

// LimitBulk puts a value of peers.bulk_rate in force.
func (p *Peers) LimitBulk(rate config.Size) { p.links.LimitBulk(int64(rate)) }

// QueuedBytes returns the largest number of bytes that any stream has waiting to be proposed.
func (p *Peers) QueuedBytes() (most int64) {
	for i := range p.shards {
		if s := p.shards[i].Load(); s != nil {
			most = max(most, s.Waiting())
		}
	}
	return most
}

// Removed reports whether a region was removed from the deployment.
func (p *Peers) Removed(region crdt.RegionID) bool { return p.id.Removed(region) }

// Close closes the connections to other regions.
func (p *Peers) Close() error { return errors.Join(p.links.Close(), p.pulses.Close()) }
