package workflow

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

const (
	// handedWithin bounds the wait for a region that owns the catalog, while it is handed over.
	handedWithin = 10 * time.Second
	// submitTurns is how many regions that are named as the owner are asked without a pause.
	submitTurns = 4
	// enteredWithin is the part of a call's time that is spent on waiting for the regions.
	enteredWithin = 20 * time.Second
	// silentFor is how long a region may not answer before a call continues without it.
	silentFor = timing.CommandSilence
	// askEvery is how often a region is asked how far it is.
	askEvery = 50 * time.Millisecond
)

// Submit sends a command to the region that owns the catalog. While the catalog is handed over nobody owns it for a moment, and the
// last owner still names itself: then it is asked again.
func (w *Runner) Submit(ctx context.Context, command shard.Command) (shard.Result, error) {
	if w.Router.State(0).Removed() {
		return shard.Result{}, OwnerStatus(owner.ErrRemoved)
	}
	known, _ := w.Router.State(0).Owner()
	owner, backoff, began := string(known), clock.Backoff{First: seekPause, Last: seekPauses}, time.Now()
	for turn := 1; ; turn++ {
		result, err := w.submitAt(ctx, owner, command)
		next := ownerOf(err)
		if !notOwner(err) || time.Since(began) > handedWithin {
			return result, err
		}
		if next != "" && next != owner {
			owner = next
			if turn%submitTurns != 0 {
				continue
			}
		}
		if !backoff.Sleep(ctx) {
			return result, err
		}
	}
}

// Sync returns when this node has every change of the catalog that was acknowledged before the call. A command that may find nothing
// to do begins with it: that answer would be wrong from a region that lags, or from an owner that was deposed.
func (w *Runner) Sync(ctx context.Context) error {
	result, err := w.Submit(ctx, &catalog.Offer{})
	if err != nil {
		return err
	}
	return w.hear(ctx, func(r *catalog.Catalog) bool {
		return result.Generation == crdt.GenerationID{} || r.PositionOf(result.Generation) > 0
	})
}

// submitAt sends a command to a region, which takes it if it owns the catalog.
func (w *Runner) submitAt(ctx context.Context, owner string, command shard.Command) (result shard.Result, err error) {
	if owner == w.Region {
		return w.Enter(ctx, command)
	}
	if _, ok := w.Member(owner); !ok {
		return result, status.Errorf(codes.Unavailable, "it is not known yet which region owns the catalog: try again")
	}
	if deadline, ok := ctx.Deadline(); ok { // the caller can't tell a refusal from a lost response unless it arrives in time
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	changes := !catalog.OnlyAsks(command)
	maybe := false // a try may have taken effect
	err = w.Calls.AtRegion(ctx, owner, func(ctx context.Context, there grpc.ClientConnInterface) error {
		if changes { // a command that is sent on a connection that has gone silent would be in doubt
			if _, err := peerv1.NewPeerServiceClient(there).Nodes(ctx, &peerv1.NodesRequest{Hello: w.hello()}); router.Temporary(err) {
				return err
			}
		}
		var (
			at      peer.Peer
			trailer metadata.MD // every response has one
		)
		in := &peerv1.SubmitRequest{Hello: w.hello(), Command: shard.Encode(command)}
		answer, err := peerv1.NewPeerServiceClient(there).Submit(ctx, in, grpc.Peer(&at), grpc.Trailer(&trailer))
		if err != nil {
			maybe = maybe || changes && at.Addr != nil && len(trailer) == 0 || router.Detail(err).GetReason() == router.ReasonUnconfirmed
			return err
		}
		var m regionv1.Result
		if err := proto.Unmarshal(answer.GetResult(), &m); err != nil {
			return fmt.Errorf("decode the result of a catalog command: %w", err)
		}
		result, err = router.DecodeResult(&m)
		return err
	})
	if maybe && router.Temporary(err) {
		return result, router.WithReason(codes.Unavailable, router.ReasonUnconfirmed,
			"region %s, which owns the catalog, has not confirmed the change: %s", owner, status.Convert(err).Message())
	}
	if router.Temporary(err) {
		return result, status.Errorf(codes.Unavailable, "region %s, which owns the catalog, cannot be reached: %s. Try again when that region responds, or when another has taken over the catalog", owner,
			status.Convert(err).Message())
	}
	return result, err
}

var errSuperseded = errors.New("this region no longer owns the catalog, and does not know the new owner yet. Try again, or send the command to another region")

// Enter applies a command to the catalog, if this region owns it. The command gets the epoch by which the region owns the
// catalog. This node catches up first: an entry under an older epoch would follow newer ones, or reuse an id.
func (w *Runner) Enter(ctx context.Context, command shard.Command) (shard.Result, error) {
	if err := w.Calls.CatchUp(ctx); err != nil {
		return shard.Result{}, err
	}
	if err := w.awaitFounding(ctx); err != nil {
		return shard.Result{}, err
	}
	if writesFileTooEarly(w.Router.State(0), command) {
		return shard.Result{}, ErrNotRaised
	}
	command, err := w.prepare(command)
	if err != nil {
		return shard.Result{}, status.Error(codes.InvalidArgument, err.Error())
	}
	result, err := w.Router.Propose(ctx, 0, command)
	if errors.Is(err, group.ErrIndefinite) {
		return result, router.WithReason(codes.Unavailable, router.ReasonUnconfirmed, "%s", status.Convert(err).Message())
	}
	if err == nil && result.Code == shard.Elsewhere {
		region, epoch := w.Router.State(0).Owner()
		err = OwnerStatus(&owner.NotOwnerError{Owner: region, Epoch: epoch})
		if string(region) == w.Region { // its owned log has yet to hear of its successor
			err = router.WithDetail(codes.FailedPrecondition, errSuperseded, router.Detail(err))
		}
	}
	return result, err
}

// prepare returns what the owner proposes for a command that it was sent.
func (w *Runner) prepare(command shard.Command) (shard.Command, error) {
	switch sent := command.(type) {
	case *catalog.Offer:
		return sent, nil
	case catalog.Command:
		state := w.Router.State(0)
		return sent.Prepare(catalog.Owner{Epoch: uint64(state.Epoch()), Random: rand.Reader})
	}
	return nil, fmt.Errorf("internal error: a %T is not a catalog command", command)
}

// AwaitEntry waits until every region that answers is up to an entry of the catalog. position returns the entry's position, 0 while this
// node does not have it. It names the regions that are up to it, and those in which it is not in effect yet.
func (w *Runner) AwaitEntry(ctx context.Context, position func(*catalog.Catalog) uint64) (done, missing []string) {
	ctx, cancel := context.WithTimeout(ctx, enteredWithin)
	defer cancel()
	var at, fingerprint uint64
	own := w.awaitCatalog(ctx, func(r *catalog.Catalog) bool {
		if at == 0 {
			at = position(r)
			fingerprint = r.Fingerprint(at)
		}
		return at != 0 && w.Calls.Settled(ctx, at)
	})
	regions := w.Holders() // as the catalog has them after the wait
	answers := Each(regions, All, func(r config.Region) (bool, error) {
		if r.Name == w.Region {
			return own, nil
		}
		return at != 0 && w.awaitOther(ctx, r.Name, at), nil
	})
	// If another entry has taken its position, the answers are about that one.
	stands := w.catalog().Holds(fingerprint, at) && !isSetAside(w.catalog(), at)
	for i, r := range regions {
		if answers[i].Value && stands {
			done = append(done, r.Name)
		} else {
			missing = append(missing, r.Name)
		}
	}
	return done, missing
}

// isSetAside reports whether the entry at a position ends a version that has lost in a fork. Every region may have it, and none acts on it.
func isSetAside(r *catalog.Catalog, position uint64) bool {
	if position == 0 || position > r.Position() {
		return false
	}
	_, lost := r.Conflict(r.After(position - 1)[0].ID())
	return lost
}

// Delete removes a job or a table from the catalog, by a command that makes an entry op. It names the regions that have yet to hear of it.
func (w *Runner) Delete(ctx context.Context, command catalog.Command, op catalog.EntryOp) (existed bool, missing []string, err error) {
	result, err := w.Submit(ctx, command)
	if err != nil || result.Code == shard.Duplicate {
		return false, nil, err
	}
	if result.Code == shard.Refused {
		return false, nil, status.Error(codes.FailedPrecondition, "nothing was deleted: "+result.Reason)
	}
	if result.Code != shard.Applied {
		return false, nil, status.Errorf(codes.Internal, "the catalog did not accept the deletion, so nothing was deleted (%v: %s)", result.Code, result.Reason)
	}
	position := func(r *catalog.Catalog) uint64 {
		for _, e := range slices.Backward(r.After(0)) {
			if e.Op == op && e.Generation == result.Generation {
				return e.Position
			}
		}
		return 0
	}
	_, missing = w.AwaitEntry(ctx, position)
	if r := w.catalog(); isSetAside(r, position(r)) {
		return false, nil, router.WithReason(codes.Unavailable, router.ReasonUnconfirmed,
			"the deletion was of an outdated version, which another one has displaced meanwhile: try again")
	}
	return true, missing, nil
}

// awaitCatalog waits until the catalog, as this node has it, is as wanted. It returns false if ctx ends first.
func (w *Runner) awaitCatalog(ctx context.Context, wanted func(*catalog.Catalog) bool) bool {
	for !wanted(w.catalog()) {
		if !clock.Sleep(ctx, 10*time.Millisecond) {
			return false
		}
	}
	return true
}

// awaitOther asks a region until all its shards have this node's entry at a catalog position. It returns false when ctx ends, or when
// for a while the region does not answer or has another owner's entry there.
func (w *Runner) awaitOther(ctx context.Context, region string, position uint64) bool {
	heard, own := time.Now(), w.catalog().After(max(position, 1)-1)
	for {
		switch answer, err := w.Summary(ctx, region); {
		case err != nil:
		case answer.GetRegistry() < position:
			heard = time.Now()
		case position == 0, len(own) > 0 && w.reaches(answer, own[0]):
			return true
		}
		if time.Since(heard) >= silentFor {
			return false
		}
		if !clock.Sleep(ctx, askEvery) {
			return false
		}
	}
}

// reaches reports whether a region that is up to an entry's position has that very entry. An owner that does not know yet that it was
// replaced fills the same positions as its successor.
func (w *Runner) reaches(other *peerv1.SummaryResponse, e catalog.Entry) bool {
	r := w.catalog()
	return other.GetRegistryEpoch() == e.Epoch || r.PositionOf(e.ID()) == e.Position && r.Holds(other.GetRegistryEpoch(), other.GetRegistry())
}
