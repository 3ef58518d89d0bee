package cache

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/loan"
	"github.com/watershed-db/watershed/log"
)

const (
	// minCopied is how many bytes a poll may always copy. copyStep is after how many records it looks at that.
	minCopied, copyStep = 128 << 10, 8
)

// poll is what a poll returns. It belongs to the reader's goroutine.
type poll struct {
	batches []log.Batch
	records []log.Record
	headers []crdt.Header
	copied  []byte // of records that point into no fetch
	hasher  crdt.Hasher

	limit, copyLimit int
	long             bool // see loan.Long
}

// emptied returns s without elements, and without references to what they held.
func emptied[S ~[]E, E any](s S) S {
	clear(s)
	return s[:0]
}

func (p *poll) full() bool { return len(p.records) >= p.limit || len(p.copied) >= p.copyLimit }

// Poll implements log.Consumer. Partitions take turns.
func (r *Reader) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	c, p := r.cache, &r.poll
	p.batches, p.records, p.headers = emptied(p.batches), emptied(p.records), emptied(p.headers)
	if cap(p.copied) > 4*max(len(p.copied), minCopied/4) {
		p.copied = nil
	}
	p.copied, p.limit, p.long = p.copied[:0], limit, loan.IsLong(ctx)
	for {
		c.mu.Lock()
		r.returnLoans()
		if r.unsettled {
			r.tend(limit)
		}
		p.copyLimit = max(int(r.window()/2), minCopied)
		for len(r.ready) > 0 && !p.full() {
			r.takeNext()
		}
		closed, unsettled := r.closed, r.unsettled
		c.mu.Unlock()
		if closed {
			return nil, errClosed
		}
		if len(p.batches) > 0 {
			return p.batches, nil
		}
		var again <-chan time.Time
		if unsettled {
			again = time.After(c.config.Turn)
		}
		select {
		case <-r.wake:
		case <-again:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-c.ctx.Done():
			return nil, errClosed
		}
	}
}

// takeNext adds to the poll what the first ready cursor has.
func (r *Reader) takeNext() {
	k := r.ready[0]
	r.ready[0], r.ready, k.ready = nil, r.ready[1:], false
	switch {
	case k.err != nil:
		err := fmt.Errorf("read %s: %w", k.of.Partition, k.err)
		r.logger.Warn("partition stopped", "partition", k.of.Partition, "error", err)
		r.poll.batches = append(r.poll.batches, log.Batch{Partition: k.of.Partition, Err: err})
		r.remove(k)
	case k.piece != nil:
		r.take(k)
	}
}

// take adds records of a cursor's piece to the poll. It gives up the lock while it reads them.
func (r *Reader) take(k *cursor) {
	c, piece, at, pos := r.cache, k.piece, k.place, k.pos
	f := piece.fetch
	f.users++
	lent := !r.poll.long && c.lend(f)
	from := k.next
	c.mu.Unlock()
	b, done, err := r.poll.read(piece, &at, from, lent)
	if n := len(b.Records); n > 0 {
		pos.Offset, pos.Last = b.Records[n-1].Offset+1, b.Records[n-1].Hash(&r.poll.hasher)
	}
	b.Partition = k.of.Partition
	if b.Next > from {
		r.poll.batches = append(r.poll.batches, b)
	}
	c.mu.Lock()
	if lent {
		r.loans = append(r.loans, f)
		if r.closed {
			r.returnLoans()
		}
	} else {
		f.users--
		c.release(f)
	}
	pos.Read = max(pos.Read, b.Next)
	k.pos, k.next = pos, b.Next
	switch {
	case r.closed:
		return
	case err != nil:
		c.leave(k)
		k.err = err
	case k.piece != piece: // it has lost its run meanwhile
	case !done:
		k.place = at
	default:
		k.piece, k.place = piece.after, place{}
		if k.of.cursors == 1 {
			c.drop(piece)
		}
		c.freed.Send()
	}
	if !k.ready && (k.piece != nil || k.err != nil) {
		k.ready, r.ready = true, append(r.ready, k)
	}
}

// read returns a batch of a piece's next records, as far as the poll has room.
func (p *poll) read(piece *piece, at *place, from int64, lent bool) (b log.Batch, done bool, err error) {
	first := len(p.records)
	for !done && err == nil && !p.full() {
		had, limit := len(p.records), p.limit
		if !lent {
			limit = min(had+copyStep, limit)
		}
		p.records, done, err = at.read(piece, p.records, &p.headers, from, limit)
		for i := had; !lent && i < len(p.records); i++ {
			p.copyRecord(&p.records[i])
		}
	}
	n := len(p.records)
	b = log.Batch{Start: piece.Start, End: piece.End, Next: from, Records: p.records[first:n:n]}
	if done {
		b.Next = max(piece.Next, from)
	} else if n > first {
		b.Next = p.records[n-1].Offset + 1
	}
	return b, done, err
}

// copyRecord moves a record's bytes into the poll's own memory.
func (p *poll) copyRecord(r *log.Record) {
	r.Key, r.Value = p.copyBytes(r.Key), p.copyBytes(r.Value)
	if len(r.Headers) > 0 {
		first := len(p.headers)
		for _, h := range r.Headers {
			p.headers = append(p.headers, crdt.Header{Key: h.Key, Value: p.copyBytes(h.Value)})
		}
		r.Headers = p.headers[first:len(p.headers):len(p.headers)]
	}
}

func (p *poll) copyBytes(b []byte) []byte {
	switch {
	case b == nil:
		return nil
	case len(b) == 0:
		return []byte{}
	}
	first := len(p.copied)
	p.copied = append(p.copied, b...)
	return p.copied[first:len(p.copied):len(p.copied)]
}
