package peer

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Version is that of the protocol between regions. The previous release refuses raisedVersion, which is otherwise the same. So a region in
// format.Newest says that one when it exchanges state, and Version when it only asks. Others are refused.
const Version, raisedVersion = 1, 2

// Identity says what deployment a node belongs to, and which regions it has. It is never changed.
type Identity struct {
	Deployment string
	Self       crdt.RegionID
	Shards     int
	Members    []Member // all, Self among them
	// Catalog returns this node's copy of the catalog, which says which regions were removed; nil if none ever is.
	Catalog func() *catalog.Catalog
	// Format returns the one that is in force in the region, as this node knows it. Nil stands for format.Previous.
	Format func() uint32
	// Older reports whether a region is known to run a release that lacks format.Previous. It may be nil.
	Older   func(crdt.RegionID) bool
	Cluster *Cluster // may be nil
}

// Member is a region of the deployment.
type Member struct {
	Region crdt.RegionID
	Number uint16 // its member number; a region that is restored gets a new one
	// Addresses of its nodes' gRPC ports, as this node dials them. Unused for this region.
	Addresses []string
	// Witness says that the region holds no data: nothing is pulled from it, nor by it.
	Witness bool
}

// member returns a region of the deployment.
func (id *Identity) member(region crdt.RegionID) (Member, bool) {
	return lists.Find(id.Members, func(m Member) bool { return m.Region == region })
}

// Replica is what peers need of a shard's replica on this node; *replica.Replica is one.
type Replica interface {
	Config() *shard.Config
	IsLeader() bool
	Leader() group.Member
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Reconfigured() <-chan struct{}
	// Busy reports whether Changed, and whatever else needs the state machine, would have to wait. It does not wait itself.
	Busy() bool
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
	Submit(ctx context.Context, c shard.Command, raw []byte) (wait func(context.Context) (shard.Result, error))
	Decode(raw []byte) (shard.Command, error)
	DecodeHead(raw []byte) (shard.Command, error)
	ReadOut(index uint64) (command []byte, ok bool, err error)
	LogBounds() (first, applied uint64)
	LatestPeerEntries(index uint64, limit int) (list []shard.PeerEntry, to uint64, ok bool)
}

// Options says what a Shard works on.
type Options struct {
	Identity
	Replica Replica
	Links   *Links // shared by the node's shards
	// Addresses returns the present addresses of a region's nodes, in the order to be tried; nil for Member.Addresses.
	Addresses func(region crdt.RegionID) []string
	// Stopped is called for a source whose history here differs from a peer's, so that shard 0 can record it. It may block for a
	// while, and may be called again for the same source.
	Stopped func(ctx context.Context, s *shard.SourceStopped)
	// Watched is called, and again every few seconds, while another region reads a generation's rows in the shard. The zero id stands for
	// all generations. It must not wait. Default: nothing.
	Watched func(ctx context.Context, id crdt.GenerationID)
	// Prove reports whether a source's log, or the region's copy of it, leads from one mark of a generation to a later one.
	// Before one region's state replaces another's, it confirms points that this region never passed. By default it
	// confirms nothing. It is called for many sources at once, see InTurns, and must end by itself if the log stays silent.
	Prove  Prover
	Timing Timing
	// Vouched means that the shard reports to peers only while Vouch allows it, because its idle flags may date from before
	// its region was away.
	Vouched bool
	// Copying bounds how many shards of a node copy a generation's state at once: each puts a value into it meanwhile. It may be nil.
	Copying chan struct{}
	// FromParent passes on what SendToChild gives at the leader of another shard of this region. Only a rescale needs it.
	FromParent func(context.Context, *regionv1.CopyRequest, func(*regionv1.CopyResponse) error) error
	// LeaderUptime returns for how long the shard has had leaders without a break. Default: it begins with this one.
	LeaderUptime func() time.Duration
	Memory       budget.Memory // if set, it is charged for pulled entries that wait, and for handovers
	Logger       hclog.Logger  // default: none
}

// Prover is explained at Options.Prove.
type Prover func(ctx context.Context, id crdt.GenerationID, source crdt.Source, from, to crdt.Mark) (bool, error)

// Timing holds the intervals of the protocol. Zero fields take the defaults named; only tests change them.
type Timing struct {
	Heartbeat time.Duration // the interval between heartbeats: 100 ms
	Summaries time.Duration // the interval at which changes to the summaries are sent: 100 ms
	// Whole is how long a source stands before a summary tells its hashes too: 5 s. That is longer than a busy source waits for a flush.
	Whole   time.Duration
	Silence time.Duration // how long a stream may be silent before it is given up: 1.5 s
	// Forward is how long what came from another region is held before it is forwarded, to give it time to arrive directly:
	// 300 ms.
	Forward time.Duration
	// FirstPause and LastPause bound the time between tries to reach a peer: 50 ms, 500 ms.
	FirstPause, LastPause time.Duration
	// Patience is how long an origin that another peer should level is left behind before its state is taken: 1 s.
	Patience time.Duration
	// Again is how long after a state join that could not be made the next one is tried, and how long one waits for proofs: 5 s.
	Again time.Duration
	// JoinRest is how long a state join rests after a chunk at most, to leave the shard's log to others: 50 ms.
	JoinRest time.Duration
	// Resume is how long both ends keep a state transfer whose stream has broken: 1 min.
	Resume time.Duration
	// Apart is how often a shard and its peer look, where one of their regions was removed, whether that still stands: 10 s.
	Apart time.Duration
	// Recall is how often a stretch of rows is compared with a peer's, for dropped deletes: 1 s.
	Recall time.Duration
}

func (t Timing) withDefaults() Timing {
	or := func(d *time.Duration, fallback time.Duration) { *d = cmp.Or(*d, fallback) }
	or(&t.Heartbeat, 100*time.Millisecond)
	or(&t.Summaries, 100*time.Millisecond)
	or(&t.Whole, 5*time.Second)
	or(&t.Silence, 1500*time.Millisecond)
	or(&t.Forward, 300*time.Millisecond)
	or(&t.FirstPause, 50*time.Millisecond)
	or(&t.LastPause, 500*time.Millisecond)
	or(&t.Patience, time.Second)
	or(&t.Again, 5*time.Second)
	or(&t.JoinRest, 50*time.Millisecond)
	or(&t.Resume, time.Minute)
	or(&t.Apart, 10*time.Second)
	or(&t.Recall, time.Second)
	return t
}
