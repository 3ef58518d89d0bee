package workflow

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Pauses between the tries of a call that seeks a shard's owner.
const (
	seekPause  = 5 * time.Millisecond
	seekPauses = 40 * time.Millisecond // the longest
	// seekWithin bounds the first try in another region, which may hang and own the shard no more. Each further try has twice the time.
	seekWithin = time.Second
	// laterEvery is between looks whether another region has taken over from one that was asked and does not answer.
	laterEvery = 50 * time.Millisecond
)

// SeekOwner calls try with the region that owns a shard. It begins with this region, self, and follows the owner that each
// answer names. Sometimes no answer helps: while a shard is handed over, the last owner still names itself, and a lost
// region is named until another one has taken over. Then SeekOwner asks this region again, until ctx ends. It returns any
// error that asking another region would not fix. A try in another region is cancelled when later says that this region has
// heard of an owner newer than epoch, by which the other one was named. shortest returns the least time that a try in a region needs.
func SeekOwner(ctx context.Context, self string, later func(epoch uint64) bool, shortest func(region string) time.Duration,
	try func(ctx context.Context, region string) error,
) error {
	region, backoff, within, epoch := self, clock.Backoff{First: seekPause, Last: seekPauses}, seekWithin, uint64(0)
	for {
		trying, cancel := ctx, func() {}
		if region != self {
			trying, cancel = context.WithTimeout(ctx, max(within, shortest(region)))
			within *= 2
			go endWhen(trying, cancel, later, epoch)
		}
		err := try(trying, region)
		hung := trying.Err() != nil
		cancel()
		owner := ownerOf(err)
		epoch = router.Detail(err).GetOwnerEpoch()
		switch {
		case err == nil, owner == "" && !notOwner(err) && (region == self || !router.Temporary(err) && !hung):
			return err
		case owner != "" && owner != region && region == self:
			region = owner
			continue
		case owner == "" || owner == region:
			owner = self
		}
		region = owner
		if !backoff.Sleep(ctx) {
			return router.WithReason(codes.Unavailable, router.ReasonNotBegun, "no region that owns the shard was found in time: %v", err)
		}
	}
}

// endWhen calls end once there is an owner later than an epoch, unless ctx ends first.
func endWhen(ctx context.Context, end func(), later func(epoch uint64) bool, epoch uint64) {
	for clock.Sleep(ctx, laterEvery) {
		if later(epoch) {
			end()
			return
		}
	}
}

// LaterOwner says, for SeekOwner, whether this node's replica of a shard knows of an owner after an epoch; without a replica it never does.
func (w *Runner) LaterOwner(id keyspace.ShardID) func(epoch uint64) bool {
	return func(epoch uint64) bool {
		here := w.Router.State(id)
		if here == nil {
			return false
		}
		_, last := here.Owner()
		return uint64(last) > epoch
	}
}
