package workflow

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/keyspace/table"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// ConflictID names an entry of the divergence ledger: the shard, and the entry of its log that was cut off.
type ConflictID struct {
	Shard   keyspace.ShardID
	EntryID election.EntryID
}

// String returns the ID as operators write it.
func (c ConflictID) String() string {
	return fmt.Sprintf("%d-%d@%d-%d", c.Shard, c.EntryID.Epoch.Counter(), c.EntryID.Epoch.Owner(), c.EntryID.Position)
}

// ParseConflictID reads what String returns, in a deployment of so many shards.
func ParseConflictID(text string, shards int) (c ConflictID, err error) {
	var id, counter, member, position uint64
	_, err = fmt.Sscanf(text, "%d-%d@%d-%d", &id, &counter, &member, &position)
	c.EntryID = election.EntryID{Epoch: election.EpochOf(counter, election.MemberID(member)), Position: election.Position(position)}
	c.Shard = keyspace.ShardID(id)
	if err != nil || id >= uint64(shards) || member >= 1<<16 || c.String() != text {
		return c, status.Errorf(codes.InvalidArgument, "%.64q is not the id of a conflict ledger entry; `watershed conflicts list` shows the ids", text)
	}
	return c, nil
}

// Conflicts implements the service.
func (w *Runner) Conflicts(ctx context.Context, in *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	if in.GetId() != "" {
		if _, err := ParseConflictID(in.GetId(), w.Shards); err != nil {
			return nil, err
		}
	}
	if in.GetRegion() == w.Region {
		return w.ownConflicts(ctx, in)
	}
	return w.conflicts(ctx, in)
}

// conflicts asks all regions, or the one that is named.
func (w *Runner) conflicts(ctx context.Context, in *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	regions := w.Holders()
	answers := Each(regions, All, func(r config.Region) (*watershedv1.ConflictsResponse, error) {
		if in.GetRegion() != "" && in.GetRegion() != r.Name {
			return nil, nil
		}
		ask := &watershedv1.ConflictsRequest{Id: in.GetId(), Settled: in.GetSettled(), Region: r.Name, Shard: in.Shard}
		return AtRegion(ctx, w, r.Name, ask, watershedv1.ClusterServiceClient.Conflicts, w.ownConflicts)
	})
	out := &watershedv1.ConflictsResponse{}
	known := map[string]*watershedv1.Conflict{}
	for i, a := range answers {
		if a.Err != nil {
			out.Missing = append(out.Missing, regions[i].Name)
			continue
		}
		out.More = out.More || a.Value.GetMore()
		for _, c := range a.Value.GetConflicts() {
			if first := known[c.GetId()]; first != nil {
				first.Regions = append(first.Regions, c.GetRegions()...)
				continue
			}
			known[c.GetId()] = c
			out.Conflicts = append(out.Conflicts, c)
		}
	}
	slices.SortStableFunc(out.Conflicts, func(a, b *watershedv1.Conflict) int {
		return cmp.Or(cmp.Compare(a.GetShard(), b.GetShard()), cmp.Compare(a.GetEpoch(), b.GetEpoch()), cmp.Compare(a.GetPosition(), b.GetPosition()))
	})
	return cutConflicts(out), nil
}

// maxConflictBytes bounds the conflicts of one answer, so that it can pass between nodes.
const maxConflictBytes = router.MaxMessage - 1<<20

// cutConflicts leaves out the last conflicts of an answer that is too large, and says that there are more.
func cutConflicts(out *watershedv1.ConflictsResponse) *watershedv1.ConflictsResponse {
	size := 0
	for i, c := range out.GetConflicts() {
		if size += proto.Size(c) + 4; size > maxConflictBytes { // with its tag and length
			out.Conflicts, out.More = out.Conflicts[:i], true
			break
		}
	}
	return out
}

// ownConflicts lists what the ledgers of this region's shards hold, as their leaders have them.
func (w *Runner) ownConflicts(ctx context.Context, in *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	from, to := 0, w.Shards
	if in.Shard != nil {
		from, to = int(in.GetShard()), int(in.GetShard())+1
	} else if in.GetId() != "" {
		id, err := ParseConflictID(in.GetId(), w.Shards)
		if err != nil {
			return nil, err
		}
		from, to = int(id.Shard), int(id.Shard)+1
	}
	out := &watershedv1.ConflictsResponse{}
	for i := from; i < to; i++ {
		n := uint32(i)
		ask := &watershedv1.ConflictsRequest{Id: in.GetId(), Settled: in.GetSettled(), Region: in.GetRegion(), Shard: &n}
		answer, err := atLeader(ctx, w, n, ask, watershedv1.ClusterServiceClient.Conflicts, w.ledger)
		if err != nil {
			return nil, err
		}
		out.Conflicts, out.More = append(out.Conflicts, answer.GetConflicts()...), out.More || answer.GetMore()
		if n := len(out.Conflicts); len(cutConflicts(out).Conflicts) < n {
			break
		}
	}
	return out, nil
}

// ledger lists what the ledger of a shard holds that this node leads.
func (w *Runner) ledger(ctx context.Context, _ Owner, in *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	out, err := w.Calls.Ledger(ctx, keyspace.ShardID(in.GetShard()), in)
	return cutConflicts(out), err
}

// DiscardConflict implements the service.
func (w *Runner) DiscardConflict(ctx context.Context, in *watershedv1.DiscardConflictRequest) (*watershedv1.DiscardConflictResponse, error) {
	switch id, err := ParseConflictID(in.GetId(), w.Shards); {
	case err != nil:
		return nil, err
	case strings.TrimSpace(in.GetReason()) == "" || len(in.GetReason()) > ownedtable.MaxReason:
		return nil, status.Errorf(codes.InvalidArgument, "discarding a conflict requires a reason, of at most %d bytes", ownedtable.MaxReason)
	case w.isOfCatalog(id):
		return w.discardVersion(ctx, id, in.GetReason())
	case in.GetRegion() == w.Region:
		return w.discard(ctx, in)
	}
	regions := w.Holders()
	answers := Each(regions, All, func(r config.Region) (*watershedv1.DiscardConflictResponse, error) {
		ask := &watershedv1.DiscardConflictRequest{Id: in.GetId(), Reason: in.GetReason(), Region: r.Name}
		return AtRegion(ctx, w, r.Name, ask, watershedv1.ClusterServiceClient.DiscardConflict, w.discard)
	})
	out := &watershedv1.DiscardConflictResponse{}
	for i, a := range answers {
		if a.Err != nil {
			out.Missing = append(out.Missing, regions[i].Name)
			continue
		}
		out.Regions = append(out.Regions, a.Value.GetRegions()...)
	}
	if len(out.Regions) == 0 {
		return nil, w.noConflict(in.GetId(), out.Missing)
	}
	return out, nil
}

func (w *Runner) noConflict(id string, missing []string) error {
	if len(missing) > 0 {
		return status.Errorf(codes.Unavailable, "conflict %s was not found in any reachable region; regions %s did not respond, and may have the conflict. Try again when they respond", id, strings.Join(missing, ", "))
	}
	return status.Errorf(codes.NotFound, "conflict %s is no longer in any region's ledger", id)
}

// discard settles an entry of this region's ledger.
func (w *Runner) discard(ctx context.Context, in *watershedv1.DiscardConflictRequest) (*watershedv1.DiscardConflictResponse, error) {
	id, err := ParseConflictID(in.GetId(), w.Shards)
	if err != nil {
		return nil, err
	}
	res, err := w.Router.Propose(ctx, id.Shard, &ownedlog.Discard{EntryID: id.EntryID, Reason: in.GetReason()})
	if err != nil {
		return nil, err
	}
	out := &watershedv1.DiscardConflictResponse{}
	if res.Code == shard.Applied {
		out.Regions = []string{w.Region}
	}
	return out, nil
}

// ReplayConflict implements the service.
func (w *Runner) ReplayConflict(ctx context.Context, in *watershedv1.ReplayConflictRequest) (*watershedv1.ReplayConflictResponse, error) {
	id, err := ParseConflictID(in.GetId(), w.Shards)
	if err != nil {
		return nil, err
	}
	if len(in.GetPayload()) > 0 {
		return w.replay(ctx, id, in)
	}
	if w.isOfCatalog(id) {
		return w.chooseVersion(ctx, id)
	}
	found, err := w.conflicts(ctx, &watershedv1.ConflictsRequest{Id: in.GetId()})
	if err != nil {
		return nil, err
	}
	if len(found.GetConflicts()) == 0 {
		return nil, w.noConflict(in.GetId(), found.GetMissing())
	}
	c := found.GetConflicts()[0]
	op, err := ownedtable.DecodeOp(c.GetPayload())
	switch {
	case c.GetOperation() == "state":
		return nil, status.Errorf(codes.FailedPrecondition, "conflict %s can't be replayed: it is not a single write, but a copy of a shard's whole state that was saved in a failover. Discarding the conflict deletes the copy: first see 'Writes were lost' in docs/runbook.md", in.GetId())
	case c.GetSettled():
		return nil, status.Errorf(codes.FailedPrecondition, "conflict %s was already discarded: watershed conflicts show %[1]s gives the reason", in.GetId())
	case err != nil:
		return nil, err
	}
	var nonce [8]byte
	rand.Read(nonce[:]) // never fails
	op.Replays, op.Time = op.Names(), time.Now().UnixMilli()
	op.ID = ownedtable.ID{Session: ownedtable.Session{Born: op.Time, Nonce: binary.LittleEndian.Uint64(nonce[:])}, Sequence: 1}
	if in.GetAnyway() {
		op.Expect = ownedtable.Expect{}
	}
	return w.replay(ctx, id, &watershedv1.ReplayConflictRequest{Id: in.GetId(), Payload: op.Append(nil)})
}

// replay writes at the shard's owner, wherever that is.
func (w *Runner) replay(ctx context.Context, id ConflictID, in *watershedv1.ReplayConflictRequest) (*watershedv1.ReplayConflictResponse, error) {
	op, err := ownedtable.DecodeOp(in.GetPayload())
	if err != nil || op.Kind == ownedtable.Sweep || op.Replays.Sequence == 0 {
		return nil, status.Errorf(codes.InvalidArgument, "the operation to replay is not a write: %v", err)
	}
	if w.Router.State(0).Removed() {
		return w.replayAway(ctx, in)
	}
	write := func(ctx context.Context, here Owner, in *watershedv1.ReplayConflictRequest) (*watershedv1.ReplayConflictResponse, error) {
		if st := w.Router.State(id.Shard); st != nil && st.Told().Dropped(table.ID(op.Table)) {
			return nil, status.Errorf(codes.FailedPrecondition, "conflict %s can't be replayed: its table was dropped", in.GetId())
		}
		if err := w.Calls.Room(id.Shard, &op); err != nil {
			return nil, err
		}
		raw, err := here.Write(ctx, in.GetPayload(), true)
		if err != nil {
			return nil, err
		}
		res, err := ownedtable.DecodeResult(raw)
		return &watershedv1.ReplayConflictResponse{Applied: res.Code == ownedtable.Applied, Again: res.Again, Verdict: res.Code.String(), Owner: w.Region}, err
	}
	return atOwner(ctx, w, uint32(id.Shard), in, watershedv1.ClusterServiceClient.ReplayConflict, write)
}

// replayAway asks another region to replay a write from the ledger of this region, which was removed. This region never
// hears that the write was applied, so it settles the entry itself.
func (w *Runner) replayAway(ctx context.Context, in *watershedv1.ReplayConflictRequest) (out *watershedv1.ReplayConflictResponse, err error) {
	err = status.Error(codes.Unavailable, "can't replay the write: this region was removed, and knows no remaining region to send the write to. Repeat the write yourself in a region that is still in the deployment")
	for _, r := range w.Holders() {
		if r.Name == w.Region {
			continue
		}
		if out, err = AtRegion(ctx, w, r.Name, in, watershedv1.ClusterServiceClient.ReplayConflict, nil); !router.Temporary(err) {
			break
		}
	}
	if err == nil && out.GetApplied() {
		_, err = w.discard(ctx, &watershedv1.DiscardConflictRequest{Id: in.GetId(), Reason: "written again in " + out.GetOwner()})
	}
	return out, err
}
