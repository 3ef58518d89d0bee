package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// Router reaches the shards of this region; router.Router is one.
type Router interface {
	// State returns a shard's state as this node has it, which may lag behind its leader's; nil if it has none.
	State(keyspace.ShardID) *shard.State
	// Propose proposes a command to a shard's leader, wherever that is.
	Propose(context.Context, keyspace.ShardID, shard.Command) (shard.Result, error)
	// Points returns how far a shard is in a generation, as its leader knows.
	Points(context.Context, keyspace.ShardID, crdt.GenerationID) (router.Progress, error)
}

// Coordinator knows the logs that this region reads; coordinator.Coordinator is one.
type Coordinator interface {
	Log(context.Context, crdt.Source) (coordinator.LogState, error)
	CopyEnd(context.Context, crdt.Source) (end int64, ok bool, err error)
	Retained(context.Context, *plan.Plan) (records int64, known bool)
}

// Calls reaches other nodes, and what this node alone has; service.Server is one.
type Calls interface {
	// AtRegion calls call with a connection to a node of a region, or with none if the region is the local one.
	AtRegion(ctx context.Context, region string, call func(ctx context.Context, there grpc.ClientConnInterface) error) error
	// AtOwner calls call with a shard's owned log if this node leads the shard, and otherwise with a connection to the node
	// of this region that does.
	AtOwner(ctx context.Context, shard uint32, call func(ctx context.Context, here Owner, there grpc.ClientConnInterface) error) error
	// AllRegions returns each region's view of itself.
	AllRegions(context.Context) []*watershedv1.Region
	// OwnRegion returns this region's view of itself.
	OwnRegion(context.Context) *watershedv1.Region
	// LedElsewhere reports whether another node of this region says that it leads a shard.
	LedElsewhere(context.Context, keyspace.ShardID) bool
	// Ledger reads the ledger of a shard that this node leads.
	Ledger(context.Context, keyspace.ShardID, *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error)
	// Room refuses an operation that makes the state of a shard that this node leads grow, while there is no room for it.
	Room(keyspace.ShardID, *ownedtable.Op) error
	// CatchUp returns when this node's replica of shard 0 has applied every command that was acknowledged before the call.
	CatchUp(context.Context) error
	// Settled reports whether every shard of this region is up to a position of the catalog.
	Settled(ctx context.Context, position uint64) bool
	// OwnSurvey is this region's answer to PeerService.Survey.
	OwnSurvey(context.Context, *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error)
	// OwnProgress returns how far a generation is behind the serving one in this region.
	OwnProgress(ctx context.Context, name string) (*watershedv1.Progress, error)
	// CheckDisks fails if a node of any region is about to refuse writes for lack of space.
	CheckDisks(context.Context) error
	// CheckFit refuses a switch to a generation whose rows a shared sink of this region can't take.
	CheckFit(ctx context.Context, l catalog.Lineage, to crdt.GenerationID, correction bool) (warnings []string, err error)
}

// Runner runs the workflows that begin in a region, and this region's part in those of others.
type Runner struct {
	config.Config
	Router      Router
	Coordinator Coordinator
	Calls       Calls
	Logger      hclog.Logger
}

// catalog returns the catalog as this node has it.
func (w *Runner) catalog() *catalog.Catalog { return w.Router.State(0).Catalog() }

// Present lists this region and all others that were not removed.
func (w *Runner) Present() []config.Region {
	reg := w.catalog()
	return slices.DeleteFunc(slices.Clone(w.Regions), func(r config.Region) bool {
		stage, _ := reg.Region(crdt.RegionID(r.Name))
		return stage == catalog.Removed && r.Name != w.Region
	})
}

// Holders lists those of them that hold data: all but a witness.
func (w *Runner) Holders() []config.Region {
	return slices.DeleteFunc(w.Present(), func(r config.Region) bool { return r.Witness })
}

// HelloOf returns what a node of a region says of itself.
func HelloOf(c config.Config, of string) *peerv1.Hello {
	r, _ := c.Member(of)
	return &peerv1.Hello{Deployment: c.Deployment, Region: r.Name, Member: uint32(r.Member), Shards: uint32(c.Shards), Version: peer.Version,
		Format: shard.Format}
}

func (w *Runner) hello() *peerv1.Hello { return HelloOf(w.Config, w.Region) }

// summaryWithin bounds the request for another region's summary, over all its nodes.
const summaryWithin = 1500 * time.Millisecond

// Summary asks another region for its state.
func (w *Runner) Summary(ctx context.Context, region string) (answer *peerv1.SummaryResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, summaryWithin)
	defer cancel()
	err = w.Calls.AtRegion(ctx, region, func(ctx context.Context, there grpc.ClientConnInterface) error {
		answer, err = peerv1.NewPeerServiceClient(there).Summary(ctx, &peerv1.SummaryRequest{Hello: w.hello()})
		return err
	})
	return answer, err
}
