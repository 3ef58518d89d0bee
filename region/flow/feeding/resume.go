package feeding

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// findHeld returns by shard the cursor from which the round brings it. A shard that the last round has skipped holds as much as the others.
//
// If an earlier try of this round has ended between two Feeds, the round begins anew, and sends a shard nothing until it has made the
// Feed that the shard took last. A chunk's cursor is a hash over all Feeds of its round, so equal cursors prove equal Feeds.
func (r *round) findHeld() ([]shard.FeedCursor, error) {
	fed := r.g.Outbox.Fed
	began := slices.Repeat([]shard.FeedCursor{fed}, len(r.targets))
	behind, err := r.snap.Behind(r.g)
	if err != nil {
		return nil, fmt.Errorf("read which shards the last batch for the downstream stage skipped: %w", err)
	}
	for _, b := range behind {
		began[b.Shard] = b.Cursor
	}
	ofRound := func(t target) bool {
		t.at.Chunk = 0
		return t.at == r.feed.Cursor
	}
	resumes := !disowned(r.g) && slices.ContainsFunc(r.targets, func(t target) bool { return ofRound(t) && t.at.Chunk != 0 })
	held := make([]shard.FeedCursor, len(r.targets))
	for id, t := range r.targets {
		switch {
		case t.at == began[id]:
			held[id] = fed
		case resumes && ofRound(t):
			held[id] = fed
			r.retraced[id] = &began[id]
		default:
			held[id] = t.at
		}
	}
	return held, nil
}

// retrace reports whether a shard may have taken a Feed in an earlier try.
func (r *round) retrace(id keyspace.ShardID, feed shard.Feed) bool {
	at := r.retraced[id]
	if at == nil {
		return false
	}
	feed.After = *at
	if *at = feed.Next(); *at == r.targets[id].at {
		r.retraced[id] = nil
	}
	return true
}

// behind lists the shards that a whole round has skipped.
func (r *round) behind() (list []outbox.Behind) {
	for id, t := range r.targets {
		if t.at != r.feed.Cursor {
			list = append(list, outbox.Behind{Shard: keyspace.ShardID(id), Cursor: t.at})
		}
	}
	return list
}
