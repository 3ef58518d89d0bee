package mirror

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// ErrOtherOrigin says that a copy is of a different log than expected.
var ErrOtherOrigin = errors.New("the mirrored partition can't be used, because its records were copied from the wrong region, topic or partition")

// cursor follows an origin's log through the entries of its copy, from a position of the origin. It decides which entries are
// the next records, and whether the copy fits the position. It is pure.
type cursor struct {
	region crdt.RegionID
	want   log.Position // where reading begins; a zero TopicID is replaced by the copy's
	known  bool         // want came with a TopicID
	begun  bool         // the copy has proved to fit want
	next   int64        // everything below it was returned, was not asked for, or holds no record
	end    int64        // of the origin, as last known
	origin []byte       // the last OriginHeader that was found correct
	hasher crdt.Hasher
}

func newCursor(region crdt.RegionID, pos log.Position) *cursor {
	return &cursor{region: region, want: pos, next: pos.Offset, known: pos.TopicID != log.TopicID{}}
}

// take reports whether e is the next record. It skips entries that say nothing new. An error means that the copy does not fit,
// and satisfies log.Unfit if waiting can't help.
func (c *cursor) take(e *copyRecord) (next bool, err error) {
	if !bytes.Equal(e.origin, c.origin) {
		if err := c.bind(e.origin); err != nil {
			return false, err
		}
	}
	if e.mark {
		c.end = e.End
	}
	c.end = max(c.end, e.next)
	if !c.begun {
		if e.next < c.want.Offset {
			return false, nil
		}
		if err := c.fits(e); err != nil {
			return false, err
		}
		c.begun = true
	}
	switch {
	case e.next <= c.next:
		return false, nil
	case e.from > c.next:
		return false, fmt.Errorf("%w: the mirrored copy of the partition lacks offsets %d to %d. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, c.next, e.from-1)
	}
	c.next = e.next
	return !e.mark, nil
}

// bind checks that an entry belongs to the log that is being read.
func (c *cursor) bind(text []byte) error {
	o, err := ParseOrigin(text)
	if err != nil {
		return err
	}
	if o.Region != c.region || o.Partition != c.want.Partition {
		return fmt.Errorf("%w: the mirrored records come from %s; expected %s/%s. Check the regions and brokers in the mirror's configuration", ErrOtherOrigin, o, c.region, c.want.Partition)
	}
	if c.want.TopicID == (log.TopicID{}) {
		c.want.TopicID = o.TopicID
	}
	if o.TopicID != c.want.TopicID {
		return fmt.Errorf("%w: the source topic was deleted and recreated: its mirrored records now have the topic id %s, but the id was %s before. A job that has read the old topic does not continue with the new one: see \"A partition is stopped\" in the runbook", log.ErrTopicReplaced, o.TopicID, c.want.TopicID)
	}
	c.origin = append(c.origin[:0], text...)
	return nil
}

// fits checks the position against the first entry that reaches it. As on the origin itself, the record before the position
// must be the one that was read there, or it is gone and the copy begins exactly at the position.
func (c *cursor) fits(e *copyRecord) error {
	at := c.want.Offset
	var last crdt.Hash
	switch {
	case e.from > at:
		return fmt.Errorf("%w: the mirrored copy of the partition starts at offset %d, and lacks earlier records. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, e.from)
	case c.want.Last == crdt.Hash{}:
		return nil
	case !e.mark && e.next == at:
		last = e.record.Hash(&c.hasher)
	case e.mark && e.Offset == at:
		last = e.Last
	case e.mark || e.from < at:
		return fmt.Errorf("%w: the mirrored copy lacks the record that was read at offset %d. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, at-1)
	}
	if last == (crdt.Hash{}) { // the copy begins here
		if !c.known {
			return fmt.Errorf("%w: the mirrored copy of the partition starts at offset %d, and lacks earlier records. A job that still needs those records stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRecordsGone, e.from)
		}
		return nil
	}
	if last != c.want.Last {
		return fmt.Errorf("%w: the record at offset %d differs from the one that was read there before. A job that has read the original record stops reading the partition: see \"A partition is stopped\" in the runbook", log.ErrRewritten, at-1)
	}
	return nil
}
