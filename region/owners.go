package region

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/node/backup"
	"github.com/watershed-db/watershed/region/node/peering"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// leaseSettings returns what a configuration says of leases and claims.
func leaseSettings(c config.Ownership) election.Settings {
	s := election.Default()
	lease := c.Lease.D()
	s.Lease, s.Margin, s.ClaimAfter = lease, c.Margin.D(), c.ClaimAfter.D()
	s.Longest = min(2*lease, election.MaxLease)
	s.Stagger, s.Alone = c.ClaimAfter.D()/4, lease*2/5
	s.Flip, s.Resend = max(3*lease, 3*time.Second), max(lease/2, 500*time.Millisecond)
	return s
}

// owners is a node's part in the ownership of its shards.
type owners struct {
	config   config.Config
	guard    *access.Guard
	logger   hclog.Logger
	set      election.Settings
	clock    owner.Clock
	slack    *overload.Slack
	down     func(crdt.RegionID) bool // see owner.Options
	wall     *owner.WallClock
	conns    *router.Conns // to nodes of other regions
	shards   []atomic.Pointer[owner.Shard]
	renewer  *owner.Renewer
	exchange *owner.Exchange
}

func newOwners(env *Env, p *peering.Peers, clock owner.Clock, slack *overload.Slack) *owners {
	c := env.Config
	o := &owners{config: c, guard: env.Guard, logger: env.Logger.Named("owner"), set: leaseSettings(c.Ownership), clock: clock, slack: slack,
		shards: make([]atomic.Pointer[owner.Shard], c.Shards)}
	if o.set.ClaimAfter <= o.set.Lease+o.set.Lease/5 { // a longer one is the operator's choice
		o.down = func(region crdt.RegionID) bool {
			v, _ := p.Liveness.Verdict(region)
			return v.Down
		}
	}
	if o.clock == nil {
		o.clock = owner.NewClock(o.set.Margin/2, o.set.Lease)
	}
	o.wall = owner.NewWallClock(time.Now, o.clock)
	o.conns = router.NewConns().LogTo(o.logger).Secure(c.Deployment, c.Region, p.DialOptions)
	near := func(address string) (*grpc.ClientConn, error) {
		return env.Conns.To(env.Router.NodeAt(address), address)
	}
	hello := func(of crdt.RegionID) *peerv1.Hello {
		h := workflow.HelloOf(c, string(of))
		h.Version = p.Version()
		return h
	}
	o.exchange = owner.NewExchange(owner.ExchangeOptions{
		Self: c.RegionID(), Hello: hello, Check: p.Server.Check,
		Directory: p.Directory, Conn: o.conns.ToRegion, Forget: o.conns.Forget, Near: near, Shard: o.Shard, Shards: c.Shards,
		Memory: env.Buffers,
		Leader: func(id keyspace.ShardID) string {
			if n, ok := env.Router.Leader(id); ok && n.ID != c.Node {
				return n.GRPC
			}
			return ""
		},
		Clock: o.clock, Wall: o.wall, Logger: o.logger,
	})
	o.renewer = owner.NewRenewer(o.clock, c.Ownership.Tick.D(), o.exchange.Flush)
	return o
}

// Shard returns the owned log of a shard that is on this node, nil if it isn't.
func (o *owners) Shard(id keyspace.ShardID) *owner.Shard { return o.shards[id].Load() }

// ownedSessions is how long outcomes of a session are kept on a shard: longer than clients continue with it.
const ownedSessions = 2 * time.Hour

// attach makes a replica, while it leads, act for its region in the shard's ownership. The owner sends rows.
func (o *owners) attach(r *replica.Replica, rows owner.Rows) *owner.Shard {
	c := o.config
	self, _ := c.Member(c.Region)
	var alone func(context.Context) error
	if c.Checkpoints.Alone {
		alone = func(ctx context.Context) error { return backup.CheckAlone(ctx, c, o.guard) }
	}
	s := owner.New(owner.Options{
		Replica: r, Incarnation: election.MemberID(self.Member), Settings: o.set, Tick: c.Ownership.Tick.D(), Clock: o.clock,
		Regions: o.exchange, Rows: rows, Alone: alone, Wall: o.wall, SessionLife: ownedSessions, Logger: o.logger,
		Renewer: o.renewer, Slack: o.slack, Down: o.down,
	})
	o.shards[r.Shard()].Store(s)
	r.Lead(s.Run)
	return s
}

// detach forgets a replica that is being removed.
func (o *owners) detach(id keyspace.ShardID) { o.shards[id].Store(nil) }

func (o *owners) close() error {
	o.renewer.Close()
	o.exchange.Close()
	return o.conns.Close()
}
