package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// Check believes a proof against a log only when it gets it this often, with these pauses: a broker that has just started, or
// that lost the lead without knowing it, reports an old state.
const (
	proofs     = 3
	proofPause = metadataAge + 100*time.Millisecond
)

// Check reports whether the log fits pos, which must be known before anything is read from there. The topic must be the
// recorded one, the log must reach from below pos.Offset to at least there, and the record before it must be the one that was
// read. If that record is deleted, the log must begin no later than it was read to, and the topic must have the recorded id.
//
// An error that satisfies log.Unfit proves that the log does not fit. Any other error says that Check could not find out.
// While the cluster does not send the record, Check waits for it until ctx ends.
//
// It returns the topic's current id.
func (c *Client) Check(ctx context.Context, pos log.Position) (log.TopicID, error) {
	for given := 1; ; given++ {
		id, err := c.check(ctx, pos)
		switch {
		case err == nil:
			return id, nil
		case !log.Unfit(err) && !errors.Is(err, log.ErrUnknownTopic) || given == proofs:
			return log.TopicID{}, fmt.Errorf("check %s at %d: %w", pos.Partition, pos.Offset, err)
		}
		if !clock.Sleep(ctx, proofPause) {
			return log.TopicID{}, fmt.Errorf("partition %s may no longer be readable from offset %d, but the check was interrupted (%w) before it could confirm this. The unconfirmed problem is: %v", pos.Partition, pos.Offset, ctx.Err(), err)
		}
	}
}

// begin checks a position, and returns the topic's id and the offset to read from.
func (c *Client) begin(ctx context.Context, pos log.Position) (log.TopicID, int64, error) {
	id, err := c.Check(ctx, pos)
	if err != nil || pos.Read <= pos.Offset {
		return id, pos.Offset, err
	}
	start, err := c.checkBounds(ctx, pos) // the log may begin later than at the last check
	if log.Unfit(err) {                   // one answer proves nothing: the next Check asks again
		err = fmt.Errorf("%w: %v", log.ErrDoubtful, err)
	}
	return id, max(pos.Offset, start), err
}

func (c *Client) check(ctx context.Context, pos log.Position) (log.TopicID, error) {
	topic, err := c.topic(ctx, pos.Topic)
	if err != nil {
		return log.TopicID{}, err
	}
	if _, ok := topic.Partitions[pos.Index]; !ok {
		return log.TopicID{}, log.ErrUnknownTopic
	}
	id := log.TopicID(topic.ID)
	if pos.TopicID != (log.TopicID{}) && id != (log.TopicID{}) && id != pos.TopicID {
		return id, fmt.Errorf("%w: the topic's id is now %s, but was %s when it was first read. A job that has read the old topic does not continue with the new one: see \"A partition is stopped\" in the runbook", log.ErrTopicReplaced, id, pos.TopicID)
	}
	if pos.Last == (crdt.Hash{}) { // a first point, which has no record before it
		_, err = c.checkBounds(ctx, pos)
		return id, err
	}
	return id, c.checkLast(ctx, pos, id)
}

// checkBounds returns a log's first offset if the log begins no later than it was read to and reaches at least the position.
func (c *Client) checkBounds(ctx context.Context, pos log.Position) (start int64, err error) {
	start, err = c.bounds(ctx, pos.Partition, pos.Offset)
	if errors.Is(err, log.ErrRecordsGone) && pos.Covers(start) {
		err = nil
	}
	return start, err
}

// checkLast compares the record before the position. id is the topic's current id.
func (c *Client) checkLast(ctx context.Context, pos log.Position, id log.TopicID) error {
	r, err := c.At(ctx, pos.Partition, pos.Offset-1)
	switch {
	case errors.Is(err, log.ErrRecordsGone):
		start, err := c.checkBounds(ctx, pos)
		if err == nil && (id == (log.TopicID{}) || id != pos.TopicID || start < pos.Offset) {
			return fmt.Errorf("%w: the partition now starts at offset %d, and earlier records were deleted. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, start)
		}
		return err
	case errors.Is(err, log.ErrNoRecord):
		return fmt.Errorf("%w: the partition no longer has the record that was read at offset %d. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, pos.Offset-1)
	case err != nil:
		return err
	}
	var h crdt.Hasher
	if r.Hash(&h) != pos.Last {
		return fmt.Errorf("%w: the record at offset %d differs from the one that was read there before. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, pos.Offset-1)
	}
	return nil
}
