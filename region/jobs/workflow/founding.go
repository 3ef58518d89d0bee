package workflow

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/shard"
)

// foundingWait bounds the wait of a new region for its own shards, and for the other regions, which may be founded days later.
const foundingWait = time.Second

// FoundingFormat returns the format that this region is to be founded in: the newest, unless the deployment may still have the previous
// one. The other regions would follow a region with a higher format, and could not go back. One with a lower format just follows them.
func (w *Runner) FoundingFormat(ctx context.Context) uint32 {
	self, _ := w.Member(w.Region)
	ctx, cancel := context.WithTimeout(ctx, foundingWait)
	defer cancel()
	return foundingFormat(self.Added, w.Calls.AllRegions(ctx))
}

func foundingFormat(added bool, regions []*watershedv1.Region) uint32 {
	isOlder := func(reported uint32) bool { return reported > 0 && reported < format.Newest }
	hasOlder := func(r *watershedv1.Region) bool { return isOlder(r.GetBegins()) || isOlder(formatsOf(r).known) }
	isFounded := func(r *watershedv1.Region) bool { return r.GetBegins() > 0 }
	if slices.ContainsFunc(regions, hasOlder) || added && !slices.ContainsFunc(regions, isFounded) {
		return format.Previous
	}
	return format.Newest
}

// Found puts a new region's format in force. It comes before anything else says that the region is founded.
func (w *Runner) Found(ctx context.Context, inForce uint32) error {
	if err := w.raiseShard(ctx, 0, inForce); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, foundingWait)
	defer cancel()
	_ = w.raise(ctx, inForce) // KeepFormat sees to a shard that has no leader yet
	return nil
}

// awaitFounding waits a moment until shard 0 has a format. A new node serves requests before that.
func (w *Runner) awaitFounding(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, followedWithin)
	defer cancel()
	for w.Router.State(0).Format < format.Previous {
		if !clock.Sleep(ctx, lookSoon) {
			return status.Errorf(codes.Unavailable, "region %s is not founded yet: try again later", w.Region)
		}
	}
	return nil
}

// FoundedFormat returns the format of a region's shard 0, or 0 until the region is founded.
func FoundedFormat(first *shard.State) uint32 {
	if first.Note(reassignment.Note).Revision == 0 {
		return 0
	}
	return first.Format
}
