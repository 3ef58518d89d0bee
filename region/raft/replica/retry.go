package replica

import (
	"context"
	"errors"
	"fmt"
	"unsafe"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// minSharedBytes is the size from which a second copy of a command in the log costs more than sharing the first.
const minSharedBytes = 16 << 10

// shareable reports whether the tries of a command may share one proposal. An Advance with deltas moves a source, and a Feed
// moves a cursor, so a second copy would change nothing.
func shareable(c shard.Command, raw []byte) bool {
	if len(raw) < minSharedBytes {
		return false
	}
	switch c := c.(type) {
	case *shard.Advance:
		return len(c.Deltas) > 0
	case *shard.Feed:
		return true
	case *shard.Feeds:
		return c.HasSlots() && lists.All(c.List, func(f *shard.Feed) bool { return f.Cursor != shard.FeedCursor{} })
	}
	return false
}

// proposeShared is propose, but it waits for an equal command that is in progress, and returns that one's result.
//
// Proposers retry after a few seconds. If each retry entered the log, a slow disk would get more to write the slower it is.
// So the proposal outlives its caller, up to group.Config.ProposeTimeout.
func (r *Replica) proposeShared(ctx context.Context, c shard.Command, raw []byte) (shard.Result, error) {
	key := unsafe.String(unsafe.SliceData(raw), len(raw)) // nobody changes a proposed command
	answers := r.shared.DoChan(key, func() (any, error) { return r.propose(context.WithoutCancel(ctx), c, raw) })
	select {
	case answer := <-answers:
		return answer.Val.(shard.Result), answer.Err
	case <-ctx.Done():
		err := context.Cause(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			err = group.ErrUnavailable
		}
		return shard.Result{}, fmt.Errorf("shard %d: %w: %w", r.id, group.ErrIndefinite, err)
	}
}
