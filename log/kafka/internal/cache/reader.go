package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// checkers bounds how many positions one call of Assign checks at the same time.
	checkers = 8
	// minShare is one partition's part of a fetch if there are many. A broker cuts off the batch that exceeds the share, and sends it
	// again with the next fetch. A producer's batches are up to a megabyte.
	minShare = 1 << 20
	// smallPoll is the limit of a slow reader's polls. It gets smaller shares, so that more of its partitions have records at a time.
	smallPoll = 256
)

var errClosed = errors.New("the consumer is closed")

// Reader is a log.Consumer that reads through the cache.
type Reader struct {
	cache  *Cache
	logger hclog.Logger
	wake   chan struct{}

	// The cache's lock guards these.
	cursors   map[log.Partition]*cursor
	order     []*cursor // the same, in the order in which they are asked for
	turn      int       // in order
	asked     time.Time // when it last asked
	ready     []*cursor // those that may have a piece or an error; they take turns
	unsettled bool      // some cursor may be in no run that is followed
	closed    bool
	loans     []*fetch // that the last poll's records point into

	poll poll
}

var _ log.Consumer = (*Reader)(nil)

// Open returns a reader without partitions.
func (c *Cache) Open(logger hclog.Logger) *Reader {
	return &Reader{cache: c, logger: logger, wake: make(chan struct{}, 1), cursors: make(map[log.Partition]*cursor)}
}

// Assign implements log.Consumer. It asks the cluster about each position, whatever the cache holds.
func (r *Reader) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := make([]error, len(positions))
	var g errgroup.Group
	g.SetLimit(checkers)
	for i, pos := range positions {
		g.Go(func() error {
			errs[i] = r.assign(ctx, pos)
			return nil
		})
	}
	_ = g.Wait() // the goroutines return nil
	return errs
}

func (r *Reader) assign(ctx context.Context, pos log.Position) error {
	c := r.cache
	route, next, err := c.cluster.Locate(ctx, pos)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case r.closed:
		return fmt.Errorf("assign %s: %w", pos.Partition, errClosed)
	case r.cursors[pos.Partition] != nil:
		return fmt.Errorf("assign %s: the partition is already assigned to this consumer (an internal error)", pos.Partition)
	}
	p := c.partitions[pos.Partition]
	if p == nil {
		p = &partition{Partition: pos.Partition, expansion: 1}
		c.partitions[pos.Partition] = p
	}
	p.cursors++
	pos.TopicID = route.TopicID
	k := &cursor{reader: r, of: p, pos: pos, next: next, knows: knowledge{true, route, unknownEnd}}
	r.cursors[pos.Partition], r.order = k, append(r.order, k)
	c.settle(k, time.Now())
	r.unsettle()
	return nil
}

// Remove implements log.Consumer.
func (r *Reader) Remove(partitions ...log.Partition) {
	r.cache.mu.Lock()
	defer r.cache.mu.Unlock()
	for _, p := range partitions {
		if k := r.cursors[p]; k != nil {
			r.remove(k)
		}
	}
}

func (r *Reader) remove(k *cursor) {
	r.cache.leave(k)
	k.err = nil
	delete(r.cursors, k.of.Partition)
	r.order = slices.DeleteFunc(r.order, func(o *cursor) bool { return o == k })
	k.of.cursors--
	if k.of.cursors == 0 {
		delete(r.cache.partitions, k.of.Partition)
	}
	r.cache.freed.Send()
}

// Close implements log.Consumer. A Poll in progress returns an error.
func (r *Reader) Close() {
	r.cache.mu.Lock()
	defer r.cache.mu.Unlock()
	for _, k := range r.cursors {
		r.remove(k)
	}
	for _, f := range r.loans {
		f.free = nil // the goroutine that polled may still be at its records
	}
	r.returnLoans()
	r.setUnsettled(false)
	r.closed = true
	clock.Wake(r.wake)
}

func (r *Reader) returnLoans() {
	for _, f := range r.loans {
		r.cache.takeBack(f)
	}
	r.loans = emptied(r.loans)
}

// note tells the reader that a cursor has something for it.
func (r *Reader) note(k *cursor) {
	if !k.ready {
		k.ready, r.ready = true, append(r.ready, k)
		clock.Wake(r.wake)
	}
}

// unsettle has the reader look after its cursors.
func (r *Reader) unsettle() {
	r.setUnsettled(true)
	clock.Wake(r.wake)
}

func (r *Reader) setUnsettled(is bool) {
	switch {
	case is && !r.unsettled:
		r.cache.unsettled++
	case !is && r.unsettled:
		r.cache.unsettled--
	}
	r.unsettled = is
}

// window returns how many bytes the reader may have before it.
func (r *Reader) window() int64 {
	c := r.cache
	return min(2*c.fetchBytes, c.config.Memory/2/int64(max(c.unsettled, 1)))
}

// tend finds runs for the cursors, and asks for those that are behind. Only a reader that polls does so: one that hangs costs nothing.
func (r *Reader) tend(limit int) {
	c, now := r.cache, time.Now()
	ahead, unsettled := int64(0), false
	for _, k := range r.order {
		if k.err != nil || k.run != nil && k.run.followed() {
			continue
		}
		if unsettled = true; k.run == nil || k.piece == nil && len(k.of.runs) > 1 {
			c.settle(k, now)
		}
		switch u := k.run; {
		case !u.checked && u.stopCheck == nil:
			c.check(u)
		case u.live:
		case now.Sub(u.asked) < c.config.Turn: // a broker that hangs must not keep the reader from the others
			ahead += k.unread() + u.share
		default:
			ahead += k.unread()
		}
	}
	r.setUnsettled(unsettled)
	if unsettled {
		r.ask(ahead, limit, now)
	}
}

// ask has runs fetched in turn, as far as the window allows. One is asked for in each Config.Turn anyway: otherwise a slow reader would stay
// with a few partitions, and its watermark would stand still.
func (r *Reader) ask(ahead int64, limit int, now time.Time) {
	c, n := r.cache, len(r.order)
	share := min(max(c.fetchBytes/int64(n), minShare), maxShare, c.fetchBytes)
	if limit < smallPoll {
		share = min(share, minShare/8)
	}
	for i, from := 0, r.turn; i < n; i++ {
		k := r.order[(from+i)%n]
		u := k.run
		if u == nil || !u.checked || u.live || !u.asked.IsZero() || k.piece != nil && k.piece != u.last {
			continue
		}
		if ahead > 0 && ahead+share > r.window() && (k.piece != nil || now.Sub(r.asked) < c.config.Turn) {
			if k.piece != nil {
				continue
			}
			return
		}
		c.queue(u, share, now)
		ahead, r.turn, r.asked = ahead+share, (from+i+1)%n, now
	}
}
