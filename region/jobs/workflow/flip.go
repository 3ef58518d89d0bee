package workflow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

const (
	// viewWithin bounds the request for one region's view of a shard.
	viewWithin = 1500 * time.Millisecond
	// lookEvery is the interval between checks of whether a new owner answers.
	lookEvery = 5 * time.Millisecond
)

// Owner is a shard's owned log where this node leads it; owner.Shard is one.
type Owner interface {
	View() owner.View
	Turns() ([]ownedtable.Turn, error)
	Now() time.Time
	Write(ctx context.Context, entry []byte, quorum bool) ([]byte, error)
	Flip(ctx context.Context, to crdt.RegionID) (owner.Handover, error)
	Cost(context.Context) (owner.ForceCost, error)
	Force(context.Context) (owner.ForceCost, error)
	Add(context.Context, owner.Joiner) (election.MemberID, election.Position, error)
	Leave(ctx context.Context, region crdt.RegionID) error
}

// mayOwn refuses a region that can't own a shard, whatever its state.
func (w *Runner) mayOwn(region string) error {
	switch r, ok := w.Member(region); {
	case !ok:
		return status.Errorf(codes.FailedPrecondition, "there is no region %.64q", region)
	case r.Witness:
		return status.Errorf(codes.FailedPrecondition, "region %s is a witness: it stores no data and can't own shards", region)
	}
	if stage, _ := w.catalog().Region(crdt.RegionID(region)); stage > catalog.Member {
		return status.Errorf(codes.FailedPrecondition, "region %s is %v", region, stage)
	}
	return nil
}

// Flip implements the service: on the leader of the region that owns the shard.
func (w *Runner) Flip(ctx context.Context, in *watershedv1.FlipRequest) (*watershedv1.FlipResponse, error) {
	if err := w.mayOwn(in.GetTo()); err != nil {
		return nil, err
	}
	out, err := w.flipAtOwner(ctx, in)
	if router.Hops(ctx) > 0 || router.Detail(err).GetReason() != reasonOwner {
		return out, err
	}
	// Callers take "already the owner" for success. But a region that has just started names the owner from before its absence,
	// which may be itself, until it hears from the others.
	if latest := w.latestOwner(ctx, in.GetShard()); latest != "" && latest != in.GetTo() {
		return AtRegion(ctx, w, latest, in, watershedv1.ClusterServiceClient.Flip, w.flipAtOwner)
	}
	return nil, err
}

// latestOwner returns the owner of the latest epoch that any responding region knows, or "" if none names one.
func (w *Runner) latestOwner(ctx context.Context, shard uint32) string {
	var latest *watershedv1.ShardOwnership
	for _, view := range w.views(ctx, &watershedv1.OwnershipRequest{Shard: shard}) {
		if view.GetEpoch() > latest.GetEpoch() {
			latest = view
		}
	}
	return latest.GetOwner()
}

// flipAtOwner has the shard handed over by the region that this one takes for its owner.
func (w *Runner) flipAtOwner(ctx context.Context, in *watershedv1.FlipRequest) (out *watershedv1.FlipResponse, err error) {
	tried := false // and nobody reported its outcome
	err = w.Calls.AtOwner(ctx, in.GetShard(), func(ctx context.Context, here Owner, there grpc.ClientConnInterface) error {
		if here == nil {
			out, err = watershedv1.NewClusterServiceClient(there).Flip(ctx, in)
		} else {
			out, err = w.flip(ctx, here, in)
		}
		switch err = OwnerStatus(err); {
		case tried && router.Detail(err).GetReason() == reasonOwner:
			out, err = flippedBefore(), nil
		case err != nil && !notOwner(err):
			tried = true
		}
		return err
	})
	other := ownerOf(err)
	if other == "" || other == w.Region {
		return out, err
	}
	if other == in.GetTo() && tried {
		return flippedBefore(), nil
	}
	if other == in.GetTo() {
		return nil, router.WithReason(codes.FailedPrecondition, reasonOwner, "shard %d: region %s owns it already", in.GetShard(), in.GetTo())
	}
	return AtRegion(ctx, w, other, in, watershedv1.ClusterServiceClient.Flip, nil)
}

// flippedBefore is the response where the first try got no answer, and a later one finds the flip done.
func flippedBefore() *watershedv1.FlipResponse {
	return &watershedv1.FlipResponse{Certificate: &watershedv1.FlipCertificate{Note: "what the first try came to is not known"}}
}

// flip hands over a shard that this node leads, and waits until the new owner answers.
func (w *Runner) flip(ctx context.Context, here Owner, in *watershedv1.FlipRequest) (*watershedv1.FlipResponse, error) {
	note, err := here.Flip(ctx, crdt.RegionID(in.GetTo()))
	if err != nil {
		return nil, err
	}
	out := &watershedv1.FlipResponse{
		From: w.Region, FromEpoch: uint64(note.Epoch), Position: uint64(note.EntryID.Position), PositionEpoch: uint64(note.EntryID.Epoch),
	}
	for {
		v := here.View()
		if v.Last.Epoch > note.Epoch {
			if v.Owner != crdt.RegionID(in.GetTo()) {
				return nil, status.Errorf(codes.Aborted, "the planned failover of shard %[1]d failed: the target region %[3]s did not take over in time, and region %[2]s owns it now. Try again",
					in.GetShard(), v.Owner, in.GetTo())
			}
			out.Epoch, out.PauseUs = uint64(v.Epoch), time.Since(note.Since).Microseconds()
			first := election.EntryID{Epoch: v.Epoch, Position: note.EntryID.Position + 1}
			out.Certificate = w.certify(ctx, here, in.GetShard(), in.GetTo(), first)
			return out, nil
		}
		if !clock.Sleep(ctx, lookEvery) {
			return nil, status.Errorf(codes.DeadlineExceeded, "the planned failover of shard %d is unconfirmed: the old owner released it, but the target region %s has not confirmed that it took over. Check `watershed owner show`", in.GetShard(), in.GetTo())
		}
	}
}

// Force implements the service: on the leader of the region that is to own the shard.
func (w *Runner) Force(ctx context.Context, in *watershedv1.ForceRequest) (*watershedv1.ForceResponse, error) {
	if err := w.mayOwn(in.GetTo()); err != nil {
		return nil, err
	}
	call := watershedv1.ClusterServiceClient.Force
	return AtRegion(ctx, w, in.GetTo(), in, call, func(ctx context.Context, in *watershedv1.ForceRequest) (*watershedv1.ForceResponse, error) {
		return atLeader(ctx, w, in.GetShard(), in, call, w.force)
	})
}

// force claims a shard that this node leads, and waits until this region owns it. A dry one only tells what that would cost.
func (w *Runner) force(ctx context.Context, here Owner, in *watershedv1.ForceRequest) (*watershedv1.ForceResponse, error) {
	if v := here.View(); v.Serves {
		return nil, election.ErrIsOwner
	}
	act := here.Force
	if in.GetDry() {
		act = here.Cost
	}
	cost, err := act(ctx)
	if err != nil {
		return nil, err
	}
	out := &watershedv1.ForceResponse{
		Unknown: cost.Unknown, Last: uint64(cost.Last.Position), Confirmed: uint64(cost.Confirmed), WaitMs: cost.Wait.Milliseconds(),
	}
	out.Without = lists.Strings(cost.Remove)
	for !in.GetDry() {
		if v := here.View(); v.Serves {
			out.Epoch = uint64(v.Epoch)
			break
		}
		if !clock.Sleep(ctx, lookEvery) {
			return nil, status.Error(codes.DeadlineExceeded, "the failover has started, but its target region did not become the shard's owner in time: check the current owner with `watershed owner show`")
		}
	}
	return out, nil
}

// Ownership implements the service: asked by another node, it tells how this region's leader of the shard sees it.
func (w *Runner) Ownership(ctx context.Context, in *watershedv1.OwnershipRequest) (*watershedv1.OwnershipResponse, error) {
	if router.Hops(ctx) > 0 {
		return w.ownView(ctx, in)
	}
	if int(in.GetShard()) >= w.Shards {
		return nil, status.Errorf(codes.InvalidArgument, "there is no shard %d: the deployment has %d, numbered from 0", in.GetShard(), w.Shards)
	}
	return &watershedv1.OwnershipResponse{Regions: w.views(ctx, in)}, nil
}

// views asks each region how it sees a shard.
func (w *Runner) views(ctx context.Context, in *watershedv1.OwnershipRequest) []*watershedv1.ShardOwnership {
	answers := Each(w.Present(), All, func(r config.Region) (*watershedv1.ShardOwnership, error) {
		ctx, cancel := context.WithTimeout(ctx, viewWithin)
		defer cancel()
		answer, err := AtRegion(ctx, w, r.Name, in, watershedv1.ClusterServiceClient.Ownership, w.ownView)
		if views := answer.GetRegions(); err == nil && len(views) == 1 && views[0].GetRegion() == r.Name {
			return views[0], nil
		}
		return &watershedv1.ShardOwnership{Region: r.Name, Note: "cannot be reached: " + status.Convert(err).Message()}, nil
	})
	return values(answers)
}

// ownView tells how this region's leader of a shard sees it.
func (w *Runner) ownView(ctx context.Context, in *watershedv1.OwnershipRequest) (*watershedv1.OwnershipResponse, error) {
	return atLeader(ctx, w, in.GetShard(), in, watershedv1.ClusterServiceClient.Ownership, w.view)
}

// view tells how this node sees a shard that it leads.
func (w *Runner) view(_ context.Context, here Owner, _ *watershedv1.OwnershipRequest) (*watershedv1.OwnershipResponse, error) {
	v := here.View()
	out := &watershedv1.ShardOwnership{
		Region: w.Region, Owner: string(v.Owner), Epoch: uint64(v.Epoch), Serves: v.Serves, LeaseMs: min(v.Lease, time.Hour).Milliseconds(),
		Last: uint64(v.Last.Position), LastEpoch: uint64(v.Last.Epoch), Confirmed: uint64(v.Confirmed),
	}
	if v.Leads {
		out.Standing, out.Turns = v.Phase.String(), turnsOf(here)
	}
	if v.Removed {
		out.Standing = catalog.Removed.String()
	}
	out.Lacking = lists.Strings(v.Lacking)
	for _, m := range v.Config.Members {
		out.Members = append(out.Members, &watershedv1.OwnershipMember{Member: uint32(m.ID), Region: m.Region,
			Witness: m.Role == election.Witness, Joining: m.Joining, Behind: m.Behind})
	}
	return &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{out}}, nil
}

const (
	// certifiedWithin bounds the wait for the certificate of a flip that is done. It includes a round trip to the new owner.
	certifiedWithin = timing.FlipCertificate
	// toldTurns is how many changes of owner Ownership tells of.
	toldTurns = 8
)

// certify compares what the old owner, which this node leads, and the new one held at the new owner's first entry, which changes nothing. The
// shard is in use again by then. Where a region did not report what it held, the certificate says so.
func (w *Runner) certify(ctx context.Context, here Owner, shard uint32, to string, first election.EntryID) *watershedv1.FlipCertificate {
	// This is a new request, however often the original was forwarded.
	ctx, cancel := context.WithTimeout(metadata.NewOutgoingContext(metadata.NewIncomingContext(ctx, nil), nil), certifiedWithin)
	defer cancel()
	out := &watershedv1.FlipCertificate{}
	var err error
	out.Given, err = stateAt(here, first)
	if err != nil {
		out.Note = fmt.Sprintf("region %s did not report what it held: %v", w.Region, err)
		return out
	}
	for {
		out.Taken, err = w.stateElsewhere(ctx, shard, to, first)
		if err == nil {
			out.Equal = bytes.Equal(out.Given.GetDigest(), out.Taken.GetDigest())
			return out
		}
		if !clock.Sleep(ctx, lookEvery) {
			out.Note = fmt.Sprintf("region %s did not report what it holds: %v", to, err)
			return out
		}
	}
}

var errNoTurn = errors.New("can't verify that the shard's old and new owner regions had the same data at the failover: the record of that failover is no longer retained. Only this check is skipped; the failover is not undone")

func stateAt(here Owner, at election.EntryID) (*watershedv1.HeldState, error) {
	turns, err := here.Turns()
	for _, t := range turns {
		if t.EntryID == at {
			return heldState(t), nil
		}
	}
	return nil, errors.Join(err, errNoTurn)
}

func heldState(t ownedtable.Turn) *watershedv1.HeldState {
	digest := t.Head.Digest()
	return &watershedv1.HeldState{Rows: t.Head.Rows, Sessions: t.Head.Sessions, Digest: digest[:]}
}

func (w *Runner) stateElsewhere(ctx context.Context, shard uint32, region string, at election.EntryID) (*watershedv1.HeldState, error) {
	view, err := AtRegion(ctx, w, region, &watershedv1.OwnershipRequest{Shard: shard}, watershedv1.ClusterServiceClient.Ownership, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range view.GetRegions() {
		for _, t := range r.GetTurns() {
			if r.GetRegion() == region && t.GetEpoch() == uint64(at.Epoch) && t.GetPosition() == uint64(at.Position) {
				return t.GetState(), nil
			}
		}
	}
	return nil, errNoTurn
}

// turnsOf returns what this node's replica held at the last changes of owner.
func turnsOf(here Owner) (list []*watershedv1.OwnershipTurn) {
	turns, err := here.Turns()
	if err != nil {
		return nil // the view is of use without
	}
	for _, t := range turns[max(0, len(turns)-toldTurns):] {
		list = append(list, &watershedv1.OwnershipTurn{Epoch: uint64(t.EntryID.Epoch), Position: uint64(t.EntryID.Position), State: heldState(t)})
	}
	return list
}
