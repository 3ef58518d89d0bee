package mirror

import (
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/log"
)

// transaction is the content of a copier's open transaction.
type transaction struct {
	records int
	next    map[int32]int64 // how far each of its partitions was read
	failed  map[int32]error // partitions to stop after it
	unread  map[int32]error // partitions to leave alone after it
	took    map[int32]int64 // number of records by partition
}

// copy copies, one transaction after the other, until something fails or ctx ends. The first transaction holds a mark for each
// partition, so that a copy says from its beginning which log it is of.
func (c *copier) copy(ctx context.Context, reader log.Consumer, writer writer) error {
	for due := time.Now(); ; {
		t := transaction{next: map[int32]int64{}, failed: map[int32]error{}, unread: map[int32]error{}, took: map[int32]int64{}}
		if err := c.gather(ctx, reader, writer, due, &t); err != nil {
			return err
		}
		if !time.Now().Before(due) {
			if err := c.heartbeat(ctx); err != nil {
				return err
			}
			for i, enc := range c.encoders {
				t.next[i] = max(t.next[i], enc.next)
			}
			due = time.Now().Add(c.m.config.Heartbeat)
		}
		if len(t.next) > 0 {
			if err := c.commit(ctx, writer, &t); err != nil {
				return err
			}
		}
		for i, err := range t.failed {
			c.stop(i, err)
		}
		for i, err := range t.unread {
			c.pause(i, err)
		}
		if err := c.pauseOver(); err != nil {
			return err
		}
		if len(c.encoders) == 0 {
			return c.noPartitions()
		}
	}
}

// gather writes records until one Interval after the first, or until a mark is due.
func (c *copier) gather(ctx context.Context, reader log.Consumer, writer writer, due time.Time, t *transaction) error {
	until := due
	for t.records < transactionRecords {
		polling, cancel := context.WithDeadline(ctx, until)
		batches, err := reader.Poll(polling, pollLimit)
		cancel()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, context.DeadlineExceeded):
			return nil
		case err != nil:
			return err
		}
		if end := time.Now().Add(c.m.config.Interval); len(t.next) == 0 && end.Before(until) {
			until = end
		}
		if err := c.write(ctx, reader, writer, batches, t); err != nil {
			return err
		}
	}
	return nil
}

// write adds the result of a poll to the transaction.
func (c *copier) write(ctx context.Context, reader log.Consumer, writer writer, batches []log.Batch, t *transaction) error {
	now := time.Now()
	messages := c.messages[:0]
	for i := range batches {
		b := &batches[i]
		enc := c.encoders[b.Index]
		switch {
		case enc == nil || t.failed[b.Index] != nil:
			continue
		case b.Err != nil && !permanent(b.Err) && (c.relays() || errors.Is(b.Err, log.ErrDoubtful)): // a new attempt finds out
			return b.Err
		case b.Err != nil && !permanent(b.Err):
			t.unread[b.Index] = b.Err
			continue
		case b.Err != nil:
			t.failed[b.Index] = b.Err
			continue
		}
		var took int
		var err error
		if messages, took, err = c.encode(messages, enc, b); err != nil {
			t.failed[b.Index] = err
			reader.Remove(b.Partition)
		}
		t.records += took
		t.took[b.Index] += int64(took)
		t.next[b.Index] = enc.next
		if !c.relays() { // records of a copy don't say when the end was heard of
			c.ends[b.Index] = end{b.End, now}
		}
		if t.failed[b.Index] == nil {
			t.next[b.Index] = b.Next
		}
	}
	var err error
	if len(messages) > 0 && c.m.to.markEvery() > 0 { // they count without a commit
		err = c.checkPartitions(ctx)
	}
	if err == nil {
		err = writer.Produce(ctx, messages)
	}
	clear(messages) // they refer to memory that the reader lent
	c.messages = messages
	for _, enc := range c.encoders {
		enc.reset()
	}
	return err
}

// encode appends the entries for a batch's records, up to one that can't be copied, and says how many those are.
func (c *copier) encode(messages []log.Message, enc *encoder, b *log.Batch) (_ []log.Message, took int, err error) {
	every, unmarked, known := c.m.to.markEvery(), 0, c.ends[b.Index]
	for j := 0; j < len(b.Records) && err == nil; j++ {
		before := len(messages)
		messages, err = enc.record(messages, &b.Records[j])
		took += len(messages) - before
		if every == 0 {
			continue
		}
		for _, m := range messages[before:] {
			unmarked += len(m.Key) + len(m.Value)
			for _, h := range m.Headers {
				unmarked += len(h.Key) + len(h.Value)
			}
		}
		if unmarked >= every || unmarked > 0 && (err != nil || j == len(b.Records)-1) {
			messages, unmarked = enc.mark(messages, enc.next, known.offset, known.heard.UnixMilli()), 0
		}
	}
	return messages, took, err
}

// checkPartitions fails unless the copy still has all partitions. It follows the reading of records and precedes their commit, so a copy
// has every partition that was there when its last record was written.
func (c *copier) checkPartitions(ctx context.Context) error {
	const tries = 3 // each may ask another broker
	for try := 1; ; try++ {
		asking, cancel := context.WithTimeout(ctx, max(c.m.config.Heartbeat, minTimeout))
		n, err := c.upstream.count(asking)
		cancel()
		switch {
		case err == nil && n > c.partitions:
			return errGrown
		case err == nil, try == tries:
			return err
		}
	}
}

// heartbeat asks for the origin's ends, and whether to read from another cluster. If nobody can tell the ends, it keeps the last
// ones.
func (c *copier) heartbeat(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, max(c.m.config.Heartbeat, minTimeout))
	defer cancel()
	ends, err := c.upstream.ends(asking)
	c.idleHeartbeats++
	if err != nil {
		c.logger.Debug("the origin's end is not known", "error", err)
		if !c.relays() {
			c.missedHeartbeats++
		}
		return c.checkFeed(ctx)
	}
	for i, e := range ends {
		if i >= c.partitions {
			return errGrown
		}
		if c.encoders[i] != nil {
			c.ends[i] = e
		}
	}
	if !c.relays() {
		c.missedHeartbeats = 0
		return nil
	}
	return c.checkFeed(ctx)
}

// checkFeed returns errSwitchFeed if the topic should be read from another cluster: the origin is lost, or the copy that is
// read instead has brought nothing for a while and another one goes further.
func (c *copier) checkFeed(ctx context.Context) error {
	if len(c.m.config.Others) > 0 && c.lost() && (!c.relays() || c.idleHeartbeats >= standbyHeartbeats) {
		c.idleHeartbeats = 0
		if c.furthest(ctx) != nil {
			return errSwitchFeed
		}
	}
	return ctx.Err()
}

// commit ends a transaction with a mark for each of its partitions.
func (c *copier) commit(ctx context.Context, writer writer, t *transaction) error {
	if t.records > 0 && c.m.to.markEvery() == 0 {
		if err := c.checkPartitions(ctx); err != nil {
			return err
		}
	}
	var marks []log.Message
	for i, next := range t.next {
		marks = c.encoders[i].mark(marks, next, c.ends[i].offset, c.ends[i].heard.UnixMilli())
	}
	if err := writer.Produce(ctx, marks); err != nil {
		return err
	}
	if err := writer.CommitRecords(ctx); err != nil {
		return err
	}
	for i := range t.next {
		enc, e := c.encoders[i], c.ends[i]
		enc.reset()
		if t.took[i] > 0 {
			c.idleHeartbeats = 0
		}
		c.m.updateStatus(c.partition(i), func(s *Status) {
			s.Copied, s.Next, s.End = s.Copied+t.took[i], enc.next, max(enc.next, e.offset)
			if s.Next >= s.End && e.heard.After(s.CaughtUp) {
				s.CaughtUp = e.heard
			}
		})
	}
	return nil
}
