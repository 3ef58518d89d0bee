package pulsar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

const (
	// linger is how long records gather after the first, and quietAfter how long a stream waits for one before it asks why none comes.
	linger, quietAfter = 5 * time.Millisecond, 250 * time.Millisecond
	// staleAfter is how long a quiet stream goes by the bounds that anybody has last asked for.
	staleAfter = 2 * time.Second
	// maxLookBack bounds the indexes that are read again to find the first chunk of a message.
	maxLookBack = 1 << 18
	// overhead is about what a message or a record takes besides its key and value.
	overhead = 128
)

// errAgain says that only a new reader can tell what comes next.
var errAgain = errors.New("read again")

// stream returns every record of a partition from an offset on, in order, or fails. After an error it is of no use.
type stream struct {
	c *Client
	log.Partition
	id   log.TopicID
	next int64 // nothing more comes below it

	leapt int64 // 1 more than next was when it began to pass offsets without a message; 0 since a message

	name     string
	reader   reader
	from     position // where the reader began
	last     position // of its last message, or earliest
	fresh    bool     // it has passed nothing at or above next
	handled  int      // of its drops
	lookBack int64
	markers  bool             // gaps of one entry are natural here, and messages don't expire
	asked    bool             // whether they expire
	schemas  map[int64]schema // by version

	records []log.Record
	bytes   int
	whole   bool // next is the beginning of an entry
	recent  sample
}

// open starts a reader at the entry of next, or before. At the end of a terminated topic it starts none.
func (s *stream) open(ctx context.Context) error {
	s.close()
	b, err := s.verify(ctx)
	if err != nil {
		return err
	}
	return s.openWithin(ctx, b)
}

// openWithin is open for bounds that were just verified.
func (s *stream) openWithin(ctx context.Context, b bounds) error {
	if b.terminated && s.next >= b.written {
		return nil
	}
	s.schemas = nil // versions count anew after a schema was deleted
	from := b.last
	if b.start < b.written { // the broker can't search an empty log
		switch there, found, err := s.c.locate(ctx, b.name, max(offsets.Entry(s.next)-s.lookBack, 0)); {
		case err != nil:
			return err
		case found:
			from = there
		}
	}
	s.name, s.from, s.last, s.fresh, s.handled = b.name, from, earliest, true, 0
	r, err := s.c.brokersOf(&b).read(ctx, b.name, from)
	if err == nil {
		s.reader = r
		_, err = s.verify(ctx) // the reader is of this log
	}
	return err
}

// verify returns the log's bounds if it is the same log, and still holds next.
func (s *stream) verify(ctx context.Context) (bounds, error) {
	b, err := s.c.look(ctx, s.Partition)
	if err != nil {
		return b, err
	}
	switch id, _, err := s.c.identity(ctx, s.Topic); {
	case err != nil:
		return b, err
	case id != s.id:
		return b, replaced(id, s.id)
	}
	return b, b.holds(s.next)
}

func (s *stream) close() {
	if s.reader != nil {
		s.reader.close()
		s.reader = nil
	}
}

// read waits until next has moved, and returns the records that it has passed: about maxBytes, or those that came at once.
// With an error there may be records too. It fails with errBroken if the connection has ended.
func (s *stream) read(ctx context.Context, maxBytes int) (records []log.Record, err error) {
	s.records, s.bytes = make([]log.Record, 0, len(s.records)), 0
	for began := s.next; s.next == began && err == nil; {
		if s.reader == nil {
			err = s.open(ctx)
		}
		switch {
		case err != nil:
		case s.reader != nil:
			err = s.gather(ctx, maxBytes)
		case !clock.Sleep(ctx, staleAfter): // a terminated topic may still be deleted
			err = ctx.Err()
		}
		if errors.Is(err, errAgain) {
			s.close()
			err = nil
		}
	}
	return s.records, err
}

// bytesAhead estimates what the reader has queued, which the library does not tell: the messages up to the log's last known end.
func (s *stream) bytesAhead() int {
	return s.recent.bytesIn(offsets.Entry(s.c.lastSeen(s.Partition).committed) - offsets.Entry(s.next))
}

// gather takes the messages that come at once, or finds out why none comes.
func (s *stream) gather(ctx context.Context, maxBytes int) error {
	waiting, cancel := context.WithTimeout(ctx, quietAfter)
	defer cancel()
	var m message
	for began, first := s.next, true; s.bytes < maxBytes || !s.whole; {
		switch err := s.reader.next(waiting, &m); {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, context.DeadlineExceeded) && s.next == began:
			return s.quiet(ctx)
		case errors.Is(err, context.DeadlineExceeded):
			return nil
		case err != nil:
			return err
		}
		if err := s.takeDropped(ctx, m.at); err != nil {
			return err
		}
		if err := s.take(ctx, &m); err != nil {
			return err
		}
		if first && s.next != began {
			first = false
			waiting, cancel = context.WithTimeout(ctx, linger)
			defer cancel()
		}
	}
	return nil
}

// take adds a message's records, unless they are below next.
func (s *stream) take(ctx context.Context, m *message) error {
	if m.size >= offsets.PerEntry {
		return unsupported(fmt.Sprintf("entry %s has %d messages: a batch must have fewer than %d", m.at, m.size, offsets.PerEntry))
	}
	m.Offset = offsets.OfEntry(m.index) + m.place
	after, whole := m.Offset+1, m.place == m.size-1
	if whole {
		after = offsets.OfEntry(m.index + 1)
	}
	if after <= s.next {
		if s.leapt > 0 && m.Offset >= s.leapt-1 {
			return fmt.Errorf("%w: Pulsar delivered message %s at an offset where it had earlier reported no message. Jobs automatically check the partition and read it again", log.ErrDoubtful, m.at)
		}
		s.last, s.whole = m.at, whole
		return nil
	}
	if err := s.follows(ctx, m); err != nil {
		return err
	}
	if m.origin != "" && s.c.Skippable != nil && !slices.Contains(s.c.Skippable, m.origin) {
		return unsupported(fmt.Sprintf("message %s is replicated from the cluster %.64q, which has no region's name, so perhaps no region counts it. "+
			"If a region reads that cluster, or its messages are not wanted, add it to pulsar.skip_replicated in the nodes' configuration", m.at, m.origin))
	}
	s.recent.add(m, offsets.Entry(after)-offsets.Entry(s.next))
	switch bundled, ok := unbundle(m); {
	case m.origin != "":
	case ok:
		for i := range bundled {
			s.add(&bundled[i])
		}
	default:
		written, err := s.schemaOf(ctx, m)
		if err != nil {
			return err
		}
		m.addNotes(written)
		s.add(&m.Record)
	}
	s.next, s.whole, s.last, s.fresh, s.leapt = after, whole, m.at, false, 0
	return nil
}

func (s *stream) add(r *log.Record) {
	if r.Offset >= s.next {
		s.records, s.bytes = append(s.records, *r), s.bytes+len(r.Key)+len(r.Value)+overhead
	}
}

// follows returns nil if no record lies between next and a message. A broker leaves out markers, aborted messages and chunks. But
// it also moves a reader past what retention, a time to live or an operator removes. So only a new reader is believed.
func (s *stream) follows(ctx context.Context, m *message) error {
	step := m.at.entry - s.last.entry
	switch same := m.at.ledger == s.last.ledger; {
	case same && step <= 1, same && step == 2 && s.markers, m.at == s.from:
		return nil
	case !s.fresh:
		return errAgain
	case m.index-m.size >= offsets.Entry(s.next) && !s.asked:
		var seconds int64
		err := s.c.admin.get(ctx, s.c.admin.path(s.Topic)+"/messageTTL?applied=true", &seconds)
		s.markers, s.asked = err == nil && seconds == 0, true
	}
	b, err := s.c.look(ctx, s.Partition)
	if err != nil {
		return err
	}
	return b.holds(s.next)
}

// takeDropped handles the entries below a position that the library has dropped.
func (s *stream) takeDropped(ctx context.Context, below position) error {
	for drops := s.reader.dropped(); s.handled < len(drops) && drops[s.handled].at.compare(below) < 0; s.handled++ {
		d := drops[s.handled]
		there, found, err := s.c.locate(ctx, s.name, offsets.Entry(s.next))
		switch {
		case err != nil:
			return err
		case !found || d.at.compare(there) < 0: // it was passed
		case d.chunk && s.from != earliest && s.lookBack < maxLookBack:
			s.lookBack = s.lookBack*8 + 8
			return errAgain
		case d.chunk:
			s.c.logger.Warn("a chunk is skipped, since the topic lacks the beginning of its message", "partition", s.Partition, "entry", d.at)
		default:
			m, err := s.c.empty(ctx, s.name, d)
			if err == nil {
				err = s.take(ctx, &m)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// quiet moves next to the committed end if no message lies below that.
func (s *stream) quiet(ctx context.Context) (err error) {
	b := s.c.lastSeen(s.Partition)
	if time.Since(b.asked) > staleAfter {
		if b, err = s.c.look(ctx, s.Partition); err != nil {
			return fmt.Errorf("%w: %w", errBroken, err)
		}
	}
	if b.committed <= s.next {
		return nil
	}
	last, err := s.c.brokersOf(&b).lastMessage(ctx, s.name)
	if err != nil {
		return fmt.Errorf("%w: %w", errBroken, err)
	}
	there, _, err := s.c.locate(ctx, s.name, offsets.Entry(s.next))
	if err != nil {
		return fmt.Errorf("%w: %w", errBroken, err)
	}
	if last.entry >= 0 && (last.compare(there) >= 0 && last.compare(s.last) > 0 || last == s.last && !s.whole) {
		return s.stuck(ctx, there)
	}
	now, err := s.verify(ctx)
	if err != nil || last.entry < 0 && (!now.exact || now.last != b.last) { // the broker finds no message from before an empty ledger
		return err
	}
	s.leapt, s.next, s.whole = cmp.Or(s.leapt, s.next+1), b.committed, true
	return nil
}

// stuck handles a reader that does not bring the message at or after an entry. Perhaps it is only slow.
func (s *stream) stuck(ctx context.Context, there position) error {
	drops := s.reader.dropped()[s.handled:]
	switch {
	case len(drops) > 0 && (drops[0].chunk || drops[0].at.compare(there) <= 0 || drops[0].at == position{s.last.ledger, s.last.entry + 1}):
		return s.takeDropped(ctx, position{drops[0].at.ledger, drops[0].at.entry + 1})
	case !s.fresh: // the broker may have moved it
		return errAgain
	}
	_, err := s.verify(ctx)
	return err
}
