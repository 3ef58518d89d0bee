package archive

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// cursor follows a chain from a position to where the cluster begins.
type cursor struct {
	chain
	at   log.Position
	from int64    // of the next file
	span log.Span // of the cluster, when the cursor was made
}

// done reports whether the cluster held everything that is left.
func (c *cursor) done() bool { return c.at.Covers(c.span.Start) }

// next reads the next file into f, and returns at most limit of its records from the position on.
func (c *cursor) next(ctx context.Context, f *file, limit int) ([]log.Record, error) {
	if err := c.load(ctx, c.from, f); err != nil {
		return nil, err
	}
	read := max(c.at.Offset, c.at.Read)
	if f.Lost && needs(c.at) < f.Next {
		return nil, fmt.Errorf("%w: offsets %d to %d were deleted before they were archived, so neither Kafka nor the archive has them (%w %s marks the gap). A job stops reading at the gap: to continue after it, see \"The archive has a hole\" in the runbook",
			log.ErrRecordsGone, f.From, f.Next-1, log.ErrArchiveFile, c.path(f.From))
	}
	if !f.Lost && read <= f.Next && !c.follows(f.lastBelow(read)) {
		return nil, fmt.Errorf("%w: %w %s has a different record at offset %d than the one that was read earlier, so the two can't be from the same history of the partition. A job stops reading at this offset: see \"The archive has a hole\" in the runbook", log.ErrRewritten, log.ErrArchiveFile, c.path(f.From), c.at.Offset-1)
	}
	records, next := f.records[f.search(read):], f.Next
	if len(records) > limit {
		records, next = records[:limit], records[limit].Offset
	} else {
		c.from = next
	}
	if n := len(records); n > 0 {
		last := linkTo(&records[n-1])
		c.at.Offset, c.at.Last = last.After, crdt.Hash(last.Hash)
	}
	c.at.Read = max(c.at.Read, next)
	return records, nil
}

// follows reports whether the position is right after a record, or one of the two is unknown.
func (c *cursor) follows(last link) bool {
	return c.at.Last == crdt.Hash{} || last == link{} || last == link{c.at.Offset, hexHash(c.at.Last)}
}

// needs returns the least offset that a log must hold to fit a position.
func needs(pos log.Position) int64 {
	if pos.TopicID == (log.TopicID{}) && pos.Last != (crdt.Hash{}) { // only the record before the position can tell whose log it is
		return pos.Offset - 1
	}
	return max(pos.Offset, pos.Read)
}

// seek returns a cursor at a position, if the chain holds the records that come next. span is the cluster's.
func (c chain) seek(ctx context.Context, pos log.Position, span log.Span) (*cursor, error) {
	offset := needs(pos)
	list, err := c.store.index(ctx, c.prefix)
	if err != nil {
		return nil, err
	}
	from, err := list.floor(ctx, offset)
	if err != nil {
		return nil, err
	}
	if from < 0 {
		return nil, fmt.Errorf("%w: the partition now starts at offset %d, and the archive has no file for offset %d in %s/%s. A job that needs this offset stops reading the partition: see \"The archive has a hole\" in the runbook", log.ErrRecordsGone, span.Start, offset, c.place, c.prefix)
	}
	found := &cursor{chain: c, at: pos, from: from, span: span}
	f := c.newFile()
	defer f.free()
	for try := *found; ; {
		// A file that ends below the offset proves nothing, and the next one is missing.
		if records, err := try.next(ctx, f, 1); err != nil || len(records) > 0 || try.done() && f.Next > offset {
			return found, err
		}
	}
}
