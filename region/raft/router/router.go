package router

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/cut"
)

const (
	// bound is how long a call waits for a leader where its context does not say.
	bound = 10 * time.Second
	// firstPause and lastPause bound the pause between the tries of a call.
	firstPause = 10 * time.Millisecond
	lastPause  = 160 * time.Millisecond
	// hops is how many redirects in a row a call follows without a pause.
	hops = 2
	// attempt bounds one try at a node that may have disappeared silently. ReadAtLeader extends it for a live leader.
	attempt = timing.LeaderAttempt
	// attemptDead bounds an attempt at a node that seems dead. It is not zero, because perhaps only its probes are lost.
	attemptDead = 300 * time.Millisecond
)

// Node is a node of this region: its Raft name, and where it serves gRPC and Raft.
type Node struct{ ID, GRPC, Raft string }

// Options says what a Router reaches.
type Options struct {
	Deployment string
	Self       string // this node's id
	Layout     Layout // what is known of the region at first, see Learn
	Local      *Local // this node's replicas
	Conns      *Conns // shared, not closed by the Router
	// Dead reports whether a node has gone silent, in which case calls wait less long for it. By default no node is dead.
	Dead func(node string) bool
	// ProbedLeader returns the live node whose probes say that it leads a shard, or "". It is used where heartbeats can't tell.
	ProbedLeader func(id keyspace.ShardID) string
	// Ahead lists the sources of which another region may have taken more than a shard that this node leads. Default: none.
	Ahead func(id keyspace.ShardID, generation crdt.GenerationID) []crdt.Source
	// TellRegions tells the other regions that a job's rows in a shard are being read, if this node leads the shard. It does not wait.
	// It is nil in a deployment of one region.
	TellRegions func(id keyspace.ShardID, generation crdt.GenerationID)
}

// Router reaches the leaders of this region's shards. It is safe for concurrent use.
type Router struct {
	o        Options
	streams  proposalStreams
	layout   atomic.Pointer[Layout]
	worker   atomic.Pointer[Worker]
	watches  watches
	batchers batchers
	leaders  []atomic.Pointer[group.Member] // who led a shard that is not here, when it was last called
}

// New returns a Router.
func New(o Options) *Router {
	r := &Router{o: o, leaders: make([]atomic.Pointer[group.Member], o.Local.Shards())}
	r.Learn(o.Layout)
	return r
}

// Shards returns how many shards there are.
func (r *Router) Shards() int { return r.o.Local.Shards() }

// States returns the State of every shard, by its id.
func (r *Router) States() []*shard.State { return lists.Map(keyspace.Shards(r.Shards()), r.State) }

// ShardsOf returns the range of a generation. That is all shards if this node's copy of the catalog does not have it.
func (r *Router) ShardsOf(id crdt.GenerationID) keyspace.ShardRange {
	if first := r.State(0); first != nil {
		return first.Catalog().ShardsOf(id, r.Shards())
	}
	return keyspace.AllShards(r.Shards())
}

// Local returns this node's replicas.
func (r *Router) Local() *Local { return r.o.Local }

// Replica returns this node's replica of a shard, nil if it has none. Every node has one of shard 0.
func (r *Router) Replica(id keyspace.ShardID) *replica.Replica { return r.o.Local.Get(id) }

// State returns a shard's state as this node has it, nil if it has none.
func (r *Router) State(id keyspace.ShardID) *shard.State {
	if here := r.Replica(id); here != nil {
		return here.State()
	}
	return nil
}

// Address returns where a node of the region serves gRPC, "" for an unknown one.
func (r *Router) Address(node string) string {
	n, _ := lists.Find(r.Nodes(), func(n Node) bool { return n.ID == node })
	return n.GRPC
}

// NodeAt returns the node of the region that has a gRPC address, or "".
func (r *Router) NodeAt(address string) string {
	n, _ := lists.Find(r.Nodes(), func(n Node) bool { return n.GRPC == address })
	return n.ID
}

func (r *Router) member(address string) group.Member { return group.Member{ID: r.NodeAt(address)} }

// Leader returns the node that leads a shard as far as this one knows; not ok while none is known.
func (r *Router) Leader(id keyspace.ShardID) (Node, bool) {
	var m group.Member
	if here := r.Replica(id); here != nil {
		m = here.Leader()
	} else {
		m = r.guessLeader(id, 0)
	}
	return Node{ID: m.ID, GRPC: r.Address(m.ID)}, m.ID != ""
}

// leader returns who leads a shard, as far as this node can tell, the zero Member where it can't.
func (r *Router) leader(id keyspace.ShardID, turn int) group.Member {
	if here := r.Replica(id); here != nil {
		if m := here.Leader(); m.ID != "" { // one that was taken out of the group hears of none
			return m
		}
	}
	return r.guessLeader(id, turn)
}

// Elsewhere is the error of a call for a shard that this node has no replica of.
func (r *Router) Elsewhere(id keyspace.ShardID) error {
	return fmt.Errorf("shard %d is not on node %s: %w", id, r.o.Self, &group.NotLeaderError{Leader: r.leader(id, 0)})
}

// Status returns err as a gRPC status that names leaders by their address.
func (r *Router) Status(err error) error { return Status(err, r.Address) }

// Propose proposes a command to a shard's leader, wherever that is, and returns its result. It retries while there is no
// leader, until ctx ends or for 10 s. After group.ErrIndefinite the command may still be applied. Commands must be
// idempotent, because Propose repeats them after an unknown outcome.
func (r *Router) Propose(ctx context.Context, id keyspace.ShardID, c shard.Command) (shard.Result, error) {
	return r.ProposeEncoded(ctx, id, shard.Encode(c))
}

// ProposeEncoded is Propose for a command as shard.Encode made it, which must not be changed any more.
func (r *Router) ProposeEncoded(ctx context.Context, id keyspace.ShardID, raw []byte) (res shard.Result, err error) {
	var doubt Ambiguity
	err = r.AtLeader(ctx, id, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		if here != nil {
			res, err = here.ProposeEncoded(ctx, raw)
			return doubt.Record(err)
		}
		result, err := r.proposeAt(ctx, there, uint32(id), raw, &doubt)
		if err == nil {
			res, err = DecodeResult(result)
		}
		return err
	})
	return res, doubt.Outcome(err)
}

// Progress is how far a shard has come in a generation, according to its leader.
type Progress struct {
	Points crdt.Frontier
	Index  uint64
	Known  bool // the shard knows the generation, and does not wait for its copy
	// Ahead are sources of which another region may have taken more. Those records should come from that region, not from
	// the logs.
	Ahead []crdt.Source
	// Idle are sources that are flagged idle at their points, in order.
	Idle []crdt.Source
	// Horizon is the generation's; crdt.MinTime if it is not known.
	Horizon int64
	// Format is in force in the shard; 0 if its leader does not say.
	Format uint32
	// Standing is nil unless the generation is Known and consistent.
	Standing *cut.Standing
}

// Points returns a shard's points of a generation. It reflects every command acknowledged before the call, so it waits for a shard
// that is busy; see ReadAtLeader.
func (r *Router) Points(ctx context.Context, id keyspace.ShardID, generation crdt.GenerationID) (at Progress, err error) {
	err = r.ReadAtLeader(ctx, id, bound, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		if here != nil {
			at, err = r.LeaderProgress(ctx, here, generation, group.TermProof{}) // what ctx may bring along was said before this call
			return err
		}
		answer, err := regionv1.NewShardServiceClient(there).Points(ctx, &regionv1.PointsRequest{
			Deployment: r.o.Deployment, Shard: uint32(id), Generation: generation[:],
		})
		if err != nil {
			return err
		}
		if at, err = toProgress(answer); err != nil {
			return fmt.Errorf("read the partition offsets of shard %d: %w", id, err)
		}
		return nil
	})
	return at, err
}

// Standing returns what a shard has of a consistent generation, or nil while it is not Known there.
func (r *Router) Standing(ctx context.Context, id keyspace.ShardID, generation crdt.GenerationID) (*cut.Standing, error) {
	at, err := r.Points(ctx, id, generation)
	return at.Standing, err
}

func toProgress(answer *regionv1.PointsResponse) (at Progress, err error) {
	at = Progress{Index: answer.GetAppliedIndex(), Known: answer.GetKnown(), Format: answer.GetFormat(), Horizon: crdt.MinTime}
	if answer.HorizonMs != nil {
		at.Horizon = answer.GetHorizonMs()
	}
	at.Points, err = crdt.DecodeFrontier(answer.GetFrontier())
	if err != nil {
		return at, err
	}
	if len(answer.GetStanding()) > 0 {
		at.Standing, err = cut.DecodeStanding(answer.GetStanding())
		if err != nil {
			return at, err
		}
	}
	at.Ahead, err = toSources(answer.GetAhead())
	if err != nil {
		return at, err
	}
	at.Idle, err = toSources(answer.GetIdle())
	return at, err
}

func toSources(list [][]byte) (out []crdt.Source, err error) {
	for _, b := range list {
		source, err := crdt.DecodeSource(b)
		if err != nil {
			return nil, errors.New("internal error: malformed message from another node: a partition id can't be decoded")
		}
		out = append(out, source)
	}
	return out, nil
}

// LeaderProgress is Points of a replica that this node leads, for a call that came with w.
func (r *Router) LeaderProgress(ctx context.Context, here *replica.Replica, generation crdt.GenerationID, w group.TermProof) (at Progress, err error) {
	if err := here.LinearizableFor(ctx, w); err != nil {
		return at, err
	}
	state := here.State()
	at.Index, at.Format, at.Horizon = state.Index, state.Format, crdt.MinTime
	if g := state.Generation(generation); g != nil && state.Readable(here.Config(), g) {
		at.Known, at.Points, at.Idle, at.Horizon = true, g.Points(), g.Idle(), g.Horizon
		if g.Plan.Consistent {
			at.Standing, err = standingOf(here, state, g)
		}
	}
	if r.o.Ahead != nil {
		at.Ahead = r.o.Ahead(here.Shard(), generation)
	}
	return at, err
}

// standingOf opens the store only if a step waits for the balance of its transactions.
func standingOf(here *replica.Replica, state *shard.State, g *shard.Generation) (_ *cut.Standing, err error) {
	if x := state.Standing(here.Config(), g); !x.Held || !x.Merged {
		return x, nil
	}
	snap, err := here.Snapshot()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	if g = snap.Generation(g.ID); g == nil {
		return nil, nil
	}
	return snap.Standing(here.Config(), g)
}

// LeaderCall is a call to a shard's leader. It gets this node's replica if that leads, and otherwise a connection to the leader.
type LeaderCall = func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error

// AtLeader calls call at a shard's leader. If call fails for lack of a leader, it retries, elsewhere if need be, until ctx ends or for
// 10 s. It converts a status from call back into the underlying error. It returns the last error, or group.ErrUnavailable if there was none.
func (r *Router) AtLeader(ctx context.Context, id keyspace.ShardID, call LeaderCall) error {
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	return r.retry(ctx, id, func(leader group.Member) error { return r.try(ctx, id, leader, call, context.WithTimeout) })
}

// retry calls try with the likely leader of a shard, until another try can't help or ctx ends.
func (r *Router) retry(ctx context.Context, id keyspace.ShardID, try func(leader group.Member) error) error {
	if int(id) >= r.Shards() {
		return fmt.Errorf("%w: there is no shard %d: the deployment has %d, numbered from 0", shard.ErrInvalid, id, r.Shards())
	}
	var hint group.Member
	backoff, hopped := clock.Backoff{First: firstPause, Last: lastPause}, 0
	for turn := 0; ; turn++ {
		leader := r.leader(id, turn)
		if hint.ID != "" {
			leader, hint = hint, group.Member{}
		}
		err := try(leader)
		if err == nil || !retriable(err) {
			if leader.ID != "" {
				r.leaders[id].Store(&leader)
			}
			return err
		}
		if elsewhere, ok := errors.AsType[*group.NotLeaderError](err); ok && elsewhere.Leader.ID != leader.ID {
			if hint = elsewhere.Leader; hint.ID != "" && hopped < hops {
				hopped++
				continue
			}
		}
		hopped = 0
		if !backoff.Sleep(ctx) {
			if errors.Is(err, group.ErrUnavailable) || errors.Is(err, group.ErrIndefinite) {
				return fmt.Errorf("shard %d: %w", id, err)
			}
			return fmt.Errorf("shard %d: %w: %w", id, group.ErrUnavailable, err)
		}
	}
}

// try calls call once. withTimeout bounds a call to another node.
func (r *Router) try(ctx context.Context, id keyspace.ShardID, leader group.Member, call LeaderCall,
	withTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc),
) error {
	local := r.Replica(id)
	if local != nil && local.IsLeader() {
		return call(ctx, local, nil)
	}
	address := r.Address(leader.ID)
	if address == "" {
		return fmt.Errorf("%w: the shard's Raft leader is not known yet; try again", group.ErrUnavailable)
	}
	conn, err := r.o.Conns.To(leader.ID, address)
	if err != nil {
		return fmt.Errorf("%w: %w", group.ErrUnavailable, err)
	}
	within := attempt
	if r.dead(leader.ID) {
		within = attemptDead
	}
	ctx, cancel := withTimeout(ctx, within)
	defer cancel()
	return fromStatus(call(AttachTermProof(ctx, local), nil, conn), r.member)
}

// retriable reports whether another try, here or elsewhere, can help.
func retriable(err error) bool {
	return errors.Is(err, group.ErrNotLeader) || errors.Is(err, group.ErrUnavailable) ||
		errors.Is(err, group.ErrIndefinite) || errors.Is(err, group.ErrStopped) || errors.Is(err, replica.ErrDamaged)
}
