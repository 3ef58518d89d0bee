package workflow

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// A request may reach any node of any region. That node forwards it unchanged to the one that can carry it out.

// rpc is a method of ClusterServiceClient, such as watershedv1.ClusterServiceClient.Force.
type rpc[In, Out any] func(watershedv1.ClusterServiceClient, context.Context, *In, ...grpc.CallOption) (*Out, error)

// AtRegion returns a region's answer to a call: this region answers by own, another one by rpc.
func AtRegion[In, Out any](ctx context.Context, w *Runner, region string, in *In, call rpc[In, Out],
	own func(context.Context, *In) (*Out, error),
) (out *Out, err error) {
	err = w.Calls.AtRegion(ctx, region, func(ctx context.Context, there grpc.ClientConnInterface) error {
		if there == nil {
			out, err = own(ctx, in)
		} else {
			out, err = call(watershedv1.NewClusterServiceClient(there), ctx, in)
		}
		return err
	})
	return out, err
}

// atLeader returns the answer of the node that leads a shard in this region: this node answers by own, another one by rpc.
func atLeader[In, Out any](ctx context.Context, w *Runner, shard uint32, in *In, call rpc[In, Out],
	own func(context.Context, Owner, *In) (*Out, error),
) (out *Out, err error) {
	err = w.Calls.AtOwner(ctx, shard, func(ctx context.Context, here Owner, there grpc.ClientConnInterface) error {
		if here != nil {
			out, err = own(ctx, here, in)
		} else {
			out, err = call(watershedv1.NewClusterServiceClient(there), ctx, in)
		}
		return err
	})
	return out, err
}

// atOwner is atLeader in the region that owns the shard. This region is asked first; if it is not the owner, it says who is.
func atOwner[In, Out any](ctx context.Context, w *Runner, shard uint32, in *In, call rpc[In, Out],
	own func(context.Context, Owner, *In) (*Out, error),
) (*Out, error) {
	out, err := atLeader(ctx, w, shard, in, call, own)
	if other := ownerOf(err); other != "" && other != w.Region {
		return AtRegion(ctx, w, other, in, call, nil)
	}
	return out, err
}

// Answer is what one call of Each returned.
type Answer[T any] struct {
	Value T
	Err   error
}

// All lets Each make all calls at once.
const All = -1

// Each calls call with every item of a list, a few at once, and returns the answers in the list's order.
func Each[In, Out any](list []In, atOnce int, call func(In) (Out, error)) []Answer[Out] {
	answers := make([]Answer[Out], len(list))
	var calls errgroup.Group
	calls.SetLimit(atOnce)
	for i, item := range list {
		calls.Go(func() error {
			answers[i].Value, answers[i].Err = call(item)
			return nil
		})
	}
	_ = calls.Wait() // each has its own error
	return answers
}

// reasonOwner is the ErrorDetail.reason of a flip to the region that owns the shard: an earlier try may have done it.
const reasonOwner = "already the owner"

// OwnerStatus returns what a shard's owned log says as a status, and other errors as they are.
func OwnerStatus(err error) error {
	var other *owner.NotOwnerError
	switch {
	case errors.As(err, &other):
		return router.WithDetail(codes.FailedPrecondition, err,
			&watershedv1.ErrorDetail{Owner: string(other.Owner), OwnerEpoch: uint64(other.Epoch), Reason: router.ReasonNotOwner})
	case errors.Is(err, election.ErrIsOwner):
		return router.WithReason(codes.FailedPrecondition, reasonOwner, "%v", err)
	case errors.Is(err, election.ErrNoMember), errors.Is(err, election.ErrBehind),
		errors.Is(err, election.ErrUnreachable), errors.Is(err, election.ErrOwnerLives), errors.Is(err, election.ErrOut),
		errors.Is(err, owner.ErrNothingLost), errors.Is(err, owner.ErrFlipBack),
		errors.Is(err, owner.ErrRemoved):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.Is(err, election.ErrBusy), errors.Is(err, election.ErrFlipping), errors.Is(err, election.ErrFull):
		return status.Error(codes.Aborted, err.Error())
	}
	return err
}

// ownerOf returns the region that an error names as the owner, "" where it names none.
func ownerOf(err error) string { return router.Detail(err).GetOwner() }

// notOwner reports whether an error is that of a region that doesn't own the shard, whether it knows who does or not.
func notOwner(err error) bool { return router.Detail(err).GetReason() == router.ReasonNotOwner }

// values returns the values of answers, without their errors.
func values[T any](answers []Answer[T]) []T {
	return lists.Map(answers, func(a Answer[T]) T { return a.Value })
}
