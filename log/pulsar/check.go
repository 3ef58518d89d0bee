package pulsar

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

func replaced(id, recorded log.TopicID) error {
	return fmt.Errorf("%w: the topic's id is now %s, but was %s when it was first read. A job that has read the old topic does not continue with the new one: see \"A partition is stopped\" in the runbook", log.ErrTopicReplaced, id, recorded)
}

// holds returns nil if reading can begin at an offset.
func (b bounds) holds(offset int64) error {
	switch {
	case offset < b.start:
		return fmt.Errorf("%w: the partition now starts at offset %d, and earlier records were deleted. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, b.start)
	case offset > b.written:
		return fmt.Errorf("%w: the partition was truncated, and now ends at offset %d. A job that has read further stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrTruncated, b.written)
	}
	return nil
}

// Check implements log.Cluster.
func (c *Client) Check(ctx context.Context, pos log.Position) (log.TopicID, error) {
	s, err := c.begin(ctx, pos)
	if err != nil {
		return log.TopicID{}, err
	}
	return s.id, nil
}

// begin checks a position, and returns the stream from there. It believes a proof against the log when it gets it twice: it takes
// several requests, between which the log may change.
func (c *Client) begin(ctx context.Context, pos log.Position) (*stream, error) {
	s, err := c.check(ctx, pos)
	if log.Unfit(err) {
		s, err = c.check(ctx, pos)
	}
	if err != nil {
		return nil, fmt.Errorf("check %s at %d: %w", pos.Partition, pos.Offset, err)
	}
	return s, nil
}

func (c *Client) check(ctx context.Context, pos log.Position) (*stream, error) {
	id, _, err := c.identity(ctx, pos.Topic)
	if err != nil {
		return nil, err
	}
	if pos.TopicID != (log.TopicID{}) && id != pos.TopicID {
		return nil, replaced(id, pos.TopicID)
	}
	b, err := c.look(ctx, pos.Partition)
	if err != nil {
		return nil, err
	}
	s := &stream{c: c, Partition: pos.Partition, id: id, next: pos.Offset}
	if pos.Covers(b.start) {
		s.next = max(pos.Offset, b.start)
	}
	switch err := b.holds(s.next); {
	case err != nil, pos.Last == crdt.Hash{}:
		return s, err
	case pos.Offset <= b.start && id != pos.TopicID: // nothing shows that it is the same log
		return nil, fmt.Errorf("%w: the partition now starts at offset %d, and earlier records were deleted. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, b.start)
	case pos.Offset <= b.start:
		return s, nil
	}
	switch r, err := c.At(ctx, pos.Partition, pos.Offset-1); {
	case errors.Is(err, log.ErrNoRecord):
		return nil, fmt.Errorf("%w: the partition no longer has the record that was read at offset %d. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, pos.Offset-1)
	case err != nil:
		return nil, err
	case r.Hash(new(crdt.Hasher)) != pos.Last:
		return nil, fmt.Errorf("%w: the record at offset %d differs from the one that was read there before. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, pos.Offset-1)
	}
	return s, nil
}

// At returns the record at exactly offset. It fails with log.ErrNoRecord at a gap, and outside the log as Fetch does.
func (c *Client) At(ctx context.Context, p log.Partition, offset int64) (log.Record, error) {
	switch records, next, err := c.Fetch(ctx, p, offset, 1); {
	case err != nil:
		return log.Record{}, err
	case next == offset:
		return log.Record{}, fmt.Errorf("partition %s has no committed record at offset %d yet; try again later", p, offset)
	case len(records) == 0 || records[0].Offset != offset:
		return log.Record{}, log.ErrNoRecord
	default:
		return records[0], nil
	}
}

// Fetch implements log.Cluster.
func (c *Client) Fetch(ctx context.Context, p log.Partition, offset int64, maxBytes int32) (records []log.Record, next int64, err error) {
	s := &stream{c: c, Partition: p, next: offset}
	defer s.close()
	var b bounds
	s.id, _, err = c.identity(ctx, p.Topic)
	if err == nil {
		b, err = c.look(ctx, p)
	}
	if err == nil {
		err = b.holds(offset)
	}
	if err == nil && offset < b.committed {
		err = s.openWithin(ctx, b)
	}
	for left := max(int(maxBytes), 1); err == nil && s.next < b.committed && (s.next == offset || len(records) > 0 && left > 0); left -= s.bytes {
		var more []log.Record
		more, err = s.read(ctx, left)
		records = append(records, more...)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("fetch %s at %d: %w", p, offset, err)
	}
	return records, s.next, nil
}
