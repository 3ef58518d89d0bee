package workflow

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// Raise implements the service. A shard that was raised before the call failed stays so; the next call raises the others.
func (w *Runner) Raise(ctx context.Context, in *watershedv1.RaiseRequest) (*watershedv1.RaiseResponse, error) {
	format := in.GetFormat()
	if format == 0 {
		return nil, status.Error(codes.InvalidArgument, "the upgrade request does not specify a format version: set `format` to the storage format to activate, as `watershed upgrade --to N` does")
	}
	without := in.GetWithout()
	if err := w.checkWithout(without); err != nil {
		return nil, err
	}
	if err := checkAnnounced(format, w.Calls.AllRegions(ctx), without); err != nil {
		return nil, err
	}
	if err := w.raise(ctx, format); err != nil {
		return nil, err
	}
	return &watershedv1.RaiseResponse{}, nil
}

// raiseAtOnce is how many shards are raised at a time.
const raiseAtOnce = 8

// raise brings every shard of the region to a format. It may be repeated.
func (w *Runner) raise(ctx context.Context, format uint32) error {
	var raising errgroup.Group
	raising.SetLimit(raiseAtOnce)
	for i := range w.Shards {
		raising.Go(func() error { return w.raiseShard(ctx, keyspace.ShardID(i), format) })
	}
	return raising.Wait()
}

func (w *Runner) raiseShard(ctx context.Context, id keyspace.ShardID, format uint32) error {
	for _, c := range shard.Raising(format) {
		result, err := w.Router.Propose(ctx, id, c)
		if err != nil {
			return err
		}
		if !result.Code.Accepted() {
			return status.Errorf(codes.Internal, "shard %d: %v: %s", id, result.Code, result.Reason)
		}
	}
	w.Logger.Info("format in force", "shard", id, "format", format)
	return nil
}

// checkWithout fails for a name that is not one of another region.
func (w *Runner) checkWithout(without []string) error {
	for _, name := range without {
		if name == w.Region {
			return status.Errorf(codes.InvalidArgument, "%s is the region whose storage format is being upgraded, so --without can't exclude it", name)
		}
		if _, ok := w.Member(name); !ok {
			return status.Errorf(codes.InvalidArgument, "there is no region %q", name)
		}
	}
	return nil
}

// checkAnnounced fails unless every node has said that it knows the format. It does not ask the regions in without.
func checkAnnounced(format uint32, regions []*watershedv1.Region, without []string) error {
	for _, r := range regions {
		if slices.Contains(without, r.GetName()) {
			continue
		}
		if len(r.GetNodes()) == 0 {
			return status.Errorf(codes.FailedPrecondition, "region %s %s: all nodes of all regions must confirm that they support format %d. The format was not raised: try again when the region responds, or exclude a region that is gone with --without",
				r.GetName(), cmp.Or(r.GetNote(), "names no node"), format)
		}
		for _, n := range r.GetNodes() {
			switch {
			case !n.GetUp():
				return status.Errorf(codes.FailedPrecondition, "node %s of region %s does not respond: all nodes of all regions must confirm that they support format %d. The format was not raised: try again when the node responds", n.GetId(), r.GetName(), format)
			case n.GetFormat() < format:
				return status.Errorf(codes.FailedPrecondition, "node %s of %s knows formats up to %d, not %d: upgrade that node first", n.GetId(), r.GetName(),
					n.GetFormat(), format)
			}
		}
	}
	return nil
}
