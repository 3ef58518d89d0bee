package consistency

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// IsWithinBulk reports whether a job that serves has merged a part of a backlog into its rows. Those are then the result of no cut until it
// has read the rest, so it must not pause before that. first and c are of shard 0.
func IsWithinBulk(ctx context.Context, shards Shards, first *shard.State, c *shard.Config, g *shard.Generation) (bool, error) {
	if !mayFinishBulk(first, c, g) {
		return false, nil
	}
	v, err := Poll(ctx, shards, g.ID, g.Shards)
	return err == nil && hasLeftItsRows(v), err
}

func mayFinishBulk(st *shard.State, c *shard.Config, g *shard.Generation) bool {
	l := st.Lineage(g)
	return st.MayHaveBulk(c, g) && !st.Retired(g) && (l == nil || l.Timeline.Serves(g.ID))
}

// hasLeftItsRows reports whether a shard has merged records beyond its last cut. A job in its first backlog has no rows to lose.
func hasLeftItsRows(v cut.Survey) bool {
	return slices.ContainsFunc(v, func(s *cut.Standing) bool { return len(s.Step.Offsets) > 0 && !s.Step.Covers(s.Needs) })
}
