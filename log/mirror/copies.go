package mirror

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sort"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// ErrNoCopy says that the cluster has no copy of a partition, or an empty one: nothing was mirrored yet.
var ErrNoCopy = errors.New("no mirrored copy")

// ErrForeign says that a program other than a mirror, such as MirrorMaker 2, wrote the last records of a partition. These
// don't carry their offsets in the origin's log, and some may be duplicates or were never committed, so nothing can
// continue from them. It is an ErrNoCopy.
var ErrForeign = fmt.Errorf("%w is usable: the topic's records were written by another program, such as MirrorMaker 2, and lack their original offsets. Only `watershed mirror` may write to this topic", ErrNoCopy)

// foreignRecords is how many records of another program at the end of a partition make it foreign. A few written by hand do no
// harm.
const foreignRecords = 1000

// oneBatch makes a fetch return as little as the cluster can.
const oneBatch = 1

// ErrChanged says that the copy's own log was cut, deleted or truncated by retention while it was read. That says nothing
// about the origin's log: start reading again, and see whether the copy still fits.
var ErrChanged = errors.New("the mirrored topic was truncated or deleted while it was being read; reading restarts automatically")

// ofCopy marks an error of the copy's own log, so that it is not taken for one of the origin's.
func ofCopy(err error) error {
	if log.Unfit(err) || errors.Is(err, log.ErrDoubtful) || errors.Is(err, log.ErrUnknownTopic) {
		return fmt.Errorf("%w: %v", ErrChanged, err)
	}
	return err
}

// Copies are a cluster's copies of the topics of one other region. They are safe for concurrent use.
type Copies struct {
	cluster log.Cluster   // the caller closes it
	region  crdt.RegionID // the origin
}

// NewCopies returns the copies of a region's topics in a cluster.
func NewCopies(cluster log.Cluster, region crdt.RegionID) Copies { return Copies{cluster, region} }

// Reach says how far a copy goes, in offsets of the origin.
type Reach struct {
	// Position is the highest position that can be read to: after the last copied record.
	log.Position
	// Life is the life of Position's topic (see Origin).
	Life uint32
	// Next is the offset below which everything is copied or holds no record.
	Next int64
	// End is the origin's committed end as the mirror last knew it, at Heard (ms since the epoch, by the mirror's clock).
	End, Heard int64
}

// of returns the partition that holds the copy of p.
func (c Copies) of(p log.Partition) log.Partition {
	return log.Partition{Topic: Topic(c.region, p.Topic), Index: p.Index}
}

// Reach returns how far the copy of an origin's partition goes, or ErrNoCopy if there is none.
func (c Copies) Reach(ctx context.Context, p log.Partition) (Reach, error) {
	span, err := c.span(ctx, p)
	if err != nil {
		return Reach{}, err
	}
	return c.reach(ctx, p, span)
}

func (c Copies) reach(ctx context.Context, p log.Partition, span log.Span) (Reach, error) {
	e, err := c.last(ctx, c.of(p), span)
	if err != nil {
		return Reach{}, fmt.Errorf("copy of %s/%s: %w", c.region, p, err)
	}
	o, err := ParseOrigin(e.origin)
	if err != nil {
		return Reach{}, fmt.Errorf("copy of %s/%s: %w", c.region, p, err)
	}
	if o.Region != c.region || o.Partition != p {
		return Reach{}, fmt.Errorf("copy of %s/%s: %w: the mirrored records come from %s; check the regions and brokers in the mirror's configuration", c.region, p, ErrOtherOrigin, o)
	}
	if !e.mark {
		return Reach{}, fmt.Errorf("copy of %s/%s: %w: the last record is not a progress marker of `watershed mirror`; check that no other program writes to the topic", c.region, p, ErrFormat)
	}
	return Reach{
		Position: log.Position{Partition: p, TopicID: o.TopicID, Offset: e.Offset, Last: e.Last},
		Life:     o.Life, Next: e.Next, End: e.End, Heard: e.Heard,
	}, nil
}

// reaches returns how far the copies of a topic's partitions go, for those with a usable copy. It fails with ErrForeign if
// another program writes the topic.
func (c Copies) reaches(ctx context.Context, topic string) (map[int32]Reach, error) {
	spans, err := c.cluster.Spans(ctx, Topic(c.region, topic))
	if err != nil && !errors.Is(err, log.ErrUnknownTopic) {
		return nil, fmt.Errorf("copy of %s/%s: %w", c.region, topic, err)
	}
	var g errgroup.Group
	g.SetLimit(openers)
	var mu sync.Mutex
	out := make(map[int32]Reach, len(spans))
	for at, span := range spans {
		g.Go(func() error {
			r, err := c.reach(ctx, log.Partition{Topic: topic, Index: at.Index}, span)
			switch {
			case errors.Is(err, ErrForeign):
				return err
			case errors.Is(err, ErrNoCopy), errors.Is(err, ErrOtherOrigin), errors.Is(err, ErrFormat):
				return nil
			case err != nil:
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			out[at.Index] = r
			return nil
		})
	}
	return out, g.Wait()
}

// begin returns how far the copy of a partition goes, and the first offset of the origin that it holds of the last life.
func (c Copies) begin(ctx context.Context, p log.Partition) (r Reach, start int64, err error) {
	span, err := c.span(ctx, p)
	if err != nil {
		return Reach{}, 0, err
	}
	if r, err = c.reach(ctx, p, span); err != nil {
		return Reach{}, 0, err
	}
	first, err := c.lifeAt(ctx, c.of(p), span, r.Life)
	return r, first.from, err
}

// span returns the bounds of the copy's own log.
func (c Copies) span(ctx context.Context, p log.Partition) (log.Span, error) {
	at := c.of(p)
	spans, err := c.cluster.Spans(ctx, at.Topic)
	if err != nil && !errors.Is(err, log.ErrUnknownTopic) {
		return log.Span{}, fmt.Errorf("copy of %s/%s: %w", c.region, p, err)
	}
	span, ok := spans[at]
	if !ok || err != nil {
		return log.Span{}, fmt.Errorf("%w of %s/%s", ErrNoCopy, c.region, p)
	}
	return span, nil
}

// find returns the offset in the copy's own log from which to read for a position of the origin: that of the first entry that
// reaches the position, or the end if the copy does not reach it yet. Entries are ordered by life and offset, so find searches
// for it. The offset can't be computed, since it depends on how often the mirror was restarted.
func (c Copies) find(ctx context.Context, pos log.Position) (int64, error) {
	span, err := c.span(ctx, pos.Partition)
	if err != nil {
		return 0, err
	}
	reach, err := c.reach(ctx, pos.Partition, span)
	if err != nil {
		return 0, err
	}
	at := c.of(pos.Partition)
	life, id := reach.Life, reach.TopicID
	for pos.TopicID != (log.TopicID{}) && id != pos.TopicID {
		if life == 0 {
			return 0, fmt.Errorf("copy of %s/%s: %w: the topic's id is now %s, but was %s when it was first read. A job that has read the old topic does not continue with the new one: see \"A partition is stopped\" in the runbook", c.region, pos.Partition,
				log.ErrTopicReplaced, reach.TopicID, pos.TopicID)
		}
		life--
		first, err := c.lifeAt(ctx, at, span, life)
		if err != nil {
			return 0, err
		}
		id = first.of.TopicID
	}
	return c.search(ctx, at, span, func(o Origin, e *located) bool {
		return o.Life > life || o.Life == life && e.next >= pos.Offset
	})
}

// beginning is the first entry of a life.
type beginning struct {
	of   Origin
	from int64 // offset of its entry
}

// lifeAt returns the first entry that a copy still holds of a life, or of the next one.
func (c Copies) lifeAt(ctx context.Context, at log.Partition, span log.Span, life uint32) (found beginning, err error) {
	_, err = c.search(ctx, at, span, func(o Origin, e *located) bool {
		if o.Life < life {
			return false
		}
		found = beginning{o, e.from}
		return true
	})
	return found, err
}

// located is an entry and its offset in the copy's own log.
type located struct {
	copyRecord
	at int64
}

// entryRange is the part of a copy's own log that a search has read.
type entryRange struct {
	entries []located // empty only at the search's limit
	foreign int       // number of records before and between them that no mirror wrote
	next    int64     // where to continue
}

// entries returns the next entries of a copy from an offset on. It returns none only at limit, which the copy's committed
// end had reached before. If the committed end is lower now, the partition's leader has moved, and the new one does not
// know yet what is committed. That must not be mistaken for the end of the copy: a mirror would copy again what is there.
func (c Copies) entries(ctx context.Context, p log.Partition, from, limit int64) (out entryRange, err error) {
	for from < limit {
		records, next, err := c.cluster.Fetch(ctx, p, from, oneBatch)
		if err != nil {
			return entryRange{}, fmt.Errorf("search %s: %w", p, ofCopy(err))
		}
		for i := range records {
			e, ok, err := parseCopyRecord(&records[i])
			if err != nil {
				return entryRange{}, fmt.Errorf("%s at %d: %w", p, records[i].Offset, err)
			}
			if ok {
				out.entries = append(out.entries, located{e, records[i].Offset})
			} else {
				out.foreign++
			}
		}
		out.next = next
		if len(out.entries) > 0 {
			return out, nil
		}
		if next <= from {
			return entryRange{}, fmt.Errorf("can't read the mirrored partition %s: its last stable offset has gone back from %d to %d, probably after a truncation or a leader change; the read is retried", p, limit, from)
		}
		from = next
	}
	out.next = limit
	return out, nil
}

// last returns the last entry of a copy. Transaction markers may stand at the end, so it looks further and further back.
func (c Copies) last(ctx context.Context, p log.Partition, span log.Span) (located, error) {
	for back := int64(2); ; back *= 8 {
		from := max(span.Start, offsets.Floor(span.End-back))
		var found *located
		foreign := 0
		for at := from; at < span.End; {
			s, err := c.entries(ctx, p, at, span.End)
			if err != nil {
				return located{}, err
			}
			foreign += s.foreign
			if len(s.entries) == 0 {
				break
			}
			found, at = &s.entries[len(s.entries)-1], s.next
		}
		whole := from == span.Start || back > math.MaxInt64/8
		switch {
		case found != nil:
			return *found, nil
		case foreign >= foreignRecords, whole && foreign > 0:
			return located{}, ErrForeign
		case whole:
			return located{}, ErrNoCopy
		}
	}
}

// search returns the offset of the first entry for which reached is true, or the end if there is none. reached must be true
// for all entries after it.
func (c Copies) search(ctx context.Context, p log.Partition, span log.Span, reached func(Origin, *located) bool) (int64, error) {
	found := span.End
	for low, high := span.Start, span.End; low < high; {
		middle := max(low, offsets.Floor(low+(high-low)/2))
		s, err := c.entries(ctx, p, middle, high)
		if err != nil {
			return 0, err
		}
		es := s.entries
		first := sort.Search(len(es), func(i int) bool {
			o, parseErr := ParseOrigin(es[i].origin)
			err = errors.Join(err, parseErr)
			return reached(o, &es[i])
		})
		switch {
		case err != nil:
			return 0, fmt.Errorf("search %s: %w", p, err)
		case len(es) == 0:
			high = middle
		case first == 0:
			found, high = es[0].at, middle
		case first < len(es):
			return es[first].at, nil
		default:
			low = s.next
		}
	}
	return found, nil
}
