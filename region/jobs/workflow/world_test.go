package workflow

import (
	"cmp"
	"context"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// world is region a, which owns everything at first, beside regions that a test plays. Its shards have no Raft: a command is applied at
// once.
type world struct {
	*Runner
	surveyed
	machines []*shard.Machine
	// play says what region b, c, … answers a call; without it they answer that they hold all and have nothing to say.
	play    func(region string, in proto.Message) (proto.Message, error)
	owner   Owner                                        // of every shard, on this node
	tries   int                                          // of a call to the owner; 0 for one
	ledgers map[keyspace.ShardID][]*watershedv1.Conflict // on this node
	look    func() []*watershedv1.Region                 // a first
	led     func() bool                                  // by another node of region a
}

func newWorld(t *testing.T, others ...string) *world {
	t.Helper()
	w := &world{owner: &ownedLog{}}
	w.Runner = &Runner{Config: config.Config{Deployment: "d", Region: "a", Shards: 2}, Router: w, Coordinator: w, Calls: w, Logger: hclog.NewNullLogger()}
	for i, name := range append([]string{"a"}, others...) {
		w.Regions = append(w.Regions, config.Region{Name: name, Member: uint16(i + 1)})
	}
	for i := range w.Shards {
		store, err := keyspace.Open(keyspace.Options{Dir: "s", FS: vfs.NewMem(), Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		m, err := shard.Open(shard.Options{Store: store, Fatal: func(err error) { t.Error(err) },
			Config: shard.Config{Self: "a", Regions: w.RegionIDs(), Shard: keyspace.ShardID(i), Shards: w.Shards, Owner: true}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { m.Close() })
		w.machines = append(w.machines, m)
	}
	if err := w.Found(t.Context(), format.Newest); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *world) State(id keyspace.ShardID) *shard.State { return w.machines[id].State() }

func (w *world) Propose(ctx context.Context, id keyspace.ShardID, c shard.Command) (shard.Result, error) {
	m := w.machines[id]
	switch x := m.Apply(m.AppliedIndex()+1, shard.Encode(c)).(type) {
	case shard.Result:
		return x, ctx.Err()
	case error:
		return shard.Result{}, x
	}
	return shard.Result{}, status.Error(codes.Internal, "no result")
}

func (w *world) Points(context.Context, keyspace.ShardID, crdt.GenerationID) (router.Progress, error) {
	return router.Progress{}, nil
}

func (w *world) AtRegion(ctx context.Context, region string, call func(context.Context, grpc.ClientConnInterface) error) error {
	if region == w.Region {
		return call(ctx, nil)
	}
	return call(ctx, conn{w, region})
}

func (w *world) AtOwner(ctx context.Context, _ uint32, call func(context.Context, Owner, grpc.ClientConnInterface) error) (err error) {
	for range max(w.tries, 1) { // as it does while a leader is looked for
		err = call(ctx, w.owner, nil)
	}
	return OwnerStatus(err)
}

func (w *world) AllRegions(context.Context) []*watershedv1.Region { return w.look() }

func (w *world) OwnRegion(context.Context) *watershedv1.Region { return w.look()[0] }

func (w *world) LedElsewhere(context.Context, keyspace.ShardID) bool { return w.led() }

func (w *world) Ledger(_ context.Context, id keyspace.ShardID, _ *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	return &watershedv1.ConflictsResponse{Conflicts: w.ledgers[id]}, nil
}

func (w *world) CatchUp(context.Context) error { return nil }

func (w *world) Settled(context.Context, uint64) bool { return true }

// conn is a connection to a region that a test plays.
type conn struct {
	w      *world
	region string
}

func (c conn) Invoke(_ context.Context, _ string, in, out any, _ ...grpc.CallOption) error {
	if c.w.play != nil {
		answer, err := c.w.play(c.region, in.(proto.Message))
		if err != nil {
			return err
		}
		if answer != nil {
			proto.Merge(out.(proto.Message), answer)
			return nil
		}
	}
	if summary, ok := out.(*peerv1.SummaryResponse); ok {
		summary.RegistryEpoch, summary.Registry = c.w.catalog().Last()
	}
	return nil
}

func (conn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "nobody streams here")
}

var errSilent = status.Error(codes.Unavailable, "connection refused")

func (w *world) Room(keyspace.ShardID, *ownedtable.Op) error { return nil }

// Log, CopyEnd and Retained make it the Coordinator of a region that reads nothing.
func (w *world) Log(context.Context, crdt.Source) (coordinator.LogState, error) {
	return coordinator.LogState{}, nil
}

func (w *world) CopyEnd(context.Context, crdt.Source) (int64, bool, error) { return 0, false, nil }

func (w *world) Retained(context.Context, *plan.Plan) (int64, bool) { return 0, true }

// ownedLog is the owned log of every shard, as a test plays it.
type ownedLog struct {
	Owner
	flip func() (owner.Handover, error)
	view func() owner.View
	busy bool  // it was, when it was last asked to leave a region out
	left int   // shards that a region was left out of
	err  error // that no region is left out
}

func (l *ownedLog) Flip(context.Context, crdt.RegionID) (owner.Handover, error) { return l.flip() }

func (l *ownedLog) View() owner.View { return l.view() }

func (l *ownedLog) Turns() ([]ownedtable.Turn, error) {
	return []ownedtable.Turn{{EntryID: taken}}, nil
}

// Leave does what it should at every second try.
func (l *ownedLog) Leave(context.Context, crdt.RegionID) error {
	l.busy = !l.busy
	if l.busy || l.err != nil {
		return cmp.Or(l.err, election.ErrBusy)
	}
	l.left++
	return nil
}

func (w *world) CheckDisks(context.Context) error { return nil }
