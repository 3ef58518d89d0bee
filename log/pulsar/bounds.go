package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// bounds is what a partition held when its broker was asked.
type bounds struct {
	name                      string
	start, committed, written int64
	last                      position // the last committed entry, or earliest
	exact                     bool     // the broker has named last itself, and not the place before an empty ledger
	terminated                bool     // it takes no more messages
	asked                     time.Time
	took                      time.Duration // until the broker had told of its ledgers
	// entries are those that gave the three offsets. They hold while the ledger of opened is written: another cluster has the same positions.
	entries map[position]extent
	opened  string
}

// extent is the indexes that an entry has used.
type extent struct{ first, last int64 }

// ledgers is the broker's account of a partition.
type ledgers struct {
	State                      string
	LastConfirmedEntry         position
	LastLedgerCreatedTimestamp string
	Ledgers                    []struct{ LedgerID, Entries int64 } // the open one tells of no entries
	Properties                 struct{ Index string }              // the last index, as of the last change of Ledgers
}

// first returns the first entry that the log holds, or earliest.
func (l *ledgers) first() position {
	for _, x := range l.Ledgers {
		if x.Entries > 0 || x.LedgerID == l.LastConfirmedEntry.ledger && l.LastConfirmedEntry.entry >= 0 {
			return position{x.LedgerID, 0}
		}
	}
	return earliest
}

// upTo returns the last entry at or below a position that the log holds, or earliest.
func (l *ledgers) upTo(at position) position {
	for _, x := range slices.Backward(l.Ledgers) {
		switch {
		case x.LedgerID == at.ledger && at.entry >= 0:
			return at
		case x.LedgerID < at.ledger && x.Entries > 0:
			return position{x.LedgerID, x.Entries - 1}
		}
	}
	return earliest
}

// look returns a partition's bounds at some time after the call began.
func (c *Client) look(ctx context.Context, p log.Partition) (bounds, error) {
	return c.looks.get(ctx, p)
}

// askBounds asks first how far a partition is committed, then how far it is written.
func (c *Client) askBounds(ctx context.Context, p log.Partition) (b bounds, err error) {
	b = bounds{asked: time.Now(), entries: map[position]extent{}}
	b.name, err = c.name(ctx, p)
	if err != nil {
		return b, err
	}
	before := c.lastSeen(p)
	readable, all, err := c.readable(ctx, b.name)
	if status(err) == http.StatusNotFound { // it is not loaded
		if err = c.admin.get(ctx, c.admin.path(b.name)+"/internalStats", new(ledgers)); err == nil {
			readable, all, err = c.readable(ctx, b.name)
		}
	}
	var l ledgers
	if err == nil {
		err = c.admin.get(ctx, c.admin.path(b.name)+"/internalStats", &l)
	}
	if err == nil {
		if all {
			readable = l.LastConfirmedEntry
		}
		b.terminated = l.State == "Terminated"
		b.took = time.Since(b.asked)
		err = c.measure(ctx, &b, before, &l, readable)
	} else {
		err = missing(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.seen[p] = b
	case errors.Is(err, log.ErrUnknownTopic):
		delete(c.counts, p.Topic)
		delete(c.seen, p)
	}
	return b, err
}

// brokersOf returns where a partition is read.
func (c *Client) brokersOf(b *bounds) brokers {
	if b.terminated {
		return c.brokers.terminated()
	}
	return c.brokers
}

func (c *Client) lastSeen(p log.Partition) bounds {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen[p]
}

// readable returns the position up to which no transaction is open, or all if the brokers have no transactions. It waits while
// the broker recovers the partition's transactions.
func (c *Client) readable(ctx context.Context, name string) (_ position, all bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	for {
		var buffer struct {
			State           string
			MaxReadPosition position
		}
		err = c.admin.get(ctx, "/admin/v3/transactions/transactionBufferStats/"+c.admin.namespace+"/"+url.PathEscape(name), &buffer)
		switch {
		case err != nil && strings.Contains(err.Error(), "transactionCoordinatorEnabled"):
			return earliest, true, nil
		case err != nil || buffer.State == "Ready" || buffer.State == "NoSnapshot":
			return buffer.MaxReadPosition, false, err
		case !clock.Sleep(ctx, 50*time.Millisecond):
			return earliest, false, fmt.Errorf("the Pulsar topic's transaction buffer is not ready (state %q): %w", buffer.State, ctx.Err())
		}
	}
}

// measure turns positions into offsets.
func (c *Client) measure(ctx context.Context, b *bounds, before bounds, l *ledgers, readable position) error {
	index, err := strconv.ParseInt(l.Properties.Index, 10, 64)
	if err != nil {
		return errNoIndex
	}
	b.start, b.opened, b.last = offsets.OfEntry(index+1), l.LastLedgerCreatedTimestamp, l.upTo(readable)
	b.exact = b.last == readable
	first, last := l.first(), l.upTo(l.LastConfirmedEntry)
	for _, at := range []position{first, b.last, last} {
		e, known := before.entries[at]
		if _, done := b.entries[at]; done || at == earliest {
			continue
		}
		if !known || before.opened != b.opened {
			if e, err = c.extent(ctx, b, at, at == first); err != nil {
				return fmt.Errorf("entry %s of %s: %w", at, b.name, err)
			}
		}
		b.entries[at] = e
	}
	if first != earliest {
		b.start = offsets.OfEntry(b.entries[first].first)
	}
	after := func(at position) int64 {
		if at == earliest {
			return b.start
		}
		return offsets.OfEntry(b.entries[at].last + 1)
	}
	b.committed, b.written = after(b.last), after(last)
	return nil
}

// errLeftOut makes each leave a key out.
var errLeftOut = errors.New("left out")

// each calls ask for all keys, a few at a time.
func each[K comparable, V any](keys []K, ask func(K) (V, error)) (map[K]V, error) {
	var g errgroup.Group
	g.SetLimit(adminConnections / 2)
	var mu sync.Mutex
	out := make(map[K]V, len(keys))
	for _, k := range keys {
		g.Go(func() error {
			v, err := ask(k)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				out[k] = v
			} else if !errors.Is(err, errLeftOut) {
				return err
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return out, nil
}

// Spans implements log.Metadata.
func (c *Client) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	var partitions []log.Partition
	for _, topic := range topics {
		n, err := c.count(ctx, topic)
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		for i := range max(n, 1) {
			partitions = append(partitions, log.Partition{Topic: topic, Index: i})
		}
	}
	return each(partitions, func(p log.Partition) (log.Span, error) {
		b, err := c.look(ctx, p)
		if err != nil {
			err = fmt.Errorf("look up the start and end offsets of %s: %w", p, err)
		}
		return log.Span{Start: b.start, End: b.committed}, err
	})
}

// Ends implements log.Readable.
func (c *Client) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	return each(partitions, func(p log.Partition) (log.End, error) {
		b, err := c.look(ctx, p)
		if err != nil {
			c.logger.Debug("a log does not tell its end", "partition", p, "error", err)
			return log.End{}, errLeftOut
		}
		return log.End{Committed: b.committed, Written: b.written}, nil
	})
}

// Seek implements log.Seeker with each log's beginning. Pulsar's own search takes times to rise, which they need not.
func (c *Client) Seek(ctx context.Context, topic string, _ int64) (map[log.Partition]int64, error) {
	spans, err := c.Spans(ctx, topic)
	out := make(map[log.Partition]int64, len(spans))
	for p, span := range spans {
		out[p] = span.Start
	}
	return out, err
}
