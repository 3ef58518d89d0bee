package feeding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// perBareFeed is how long a Courier gathers, for each pair of shards. That is a fraction of the time between two rounds.
const perBareFeed = perCommand / 6

// maxLinger bounds that time. Only the feeders of one node add to a parcel, and they don't get more with the number of nodes.
const maxLinger = 50 * time.Millisecond

func lingerFor(shards int) time.Duration {
	return min(time.Duration(shards*shards)*perBareFeed, maxLinger)
}

// minWide is the least number of shards at which Feeds with slots wait for each other. With fewer, a node has too few feeders of an edge.
const minWide = 9

// maxHold bounds how much longer a shipment waits for rounds that are under way, so that one slow shard does not stop the others.
const maxHold = 2 * time.Second

// Courier joins the rounds of a node's feeders. Those of one edge hand in their Feeds for all shards at about the same moment, and the
// Courier sends each shard one command. It is safe for concurrent use.
type Courier struct {
	shards Shards
	linger func(shards int) time.Duration

	mu     sync.Mutex
	open   map[route]*shipment
	next   map[time.Duration]departure // by how long they gather, so that a narrow job does not wait for a wide one
	holds  map[route]*holds
	booked map[route]time.Time // when the next rounds begin
}

// route is an edge of a generation.
type route struct {
	generation crdt.GenerationID
	edge       int
	shards     keyspace.ShardRange
}

// holds counts what the open shipment of a route waits for.
type holds struct {
	count    int
	released chan struct{} // closed when none is left
}

// departure is when some shipments have gathered for long enough.
type departure struct {
	at    time.Time
	burst *clock.Burst
}

// shipment is the Feeds of some feeders of one route. The feeder that begins it sends it.
type shipment struct {
	departure
	parcels []parcel // by fed shard
	from    map[keyspace.ShardID]bool
	feeds   int
	full    context.CancelFunc
	sent    chan struct{} // closed when the parcels have their answers
}

// parcel is one command.
type parcel struct {
	shard.Feeds
	each []shard.Result
	err  error
}

// NewCourier returns a Courier.
func NewCourier(shards Shards) *Courier {
	return &Courier{shards: shards, linger: lingerFor, open: map[route]*shipment{}, next: map[time.Duration]departure{},
		holds: map[route]*holds{}, booked: map[route]time.Time{}}
}

// book returns when a feeder begins its next round, which is due at some time. That is with the other feeders of its route, unless its rest
// would change by more than half.
func (c *Courier) book(r route, now, due time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, ok := c.booked[r]; ok && at.Sub(due).Abs() <= due.Sub(now)/2 {
		return at
	}
	maps.DeleteFunc(c.booked, func(_ route, at time.Time) bool { return at.Before(now) })
	c.booked[r] = due
	return due
}

// hold keeps a wide route's shipment open until release is first called. A round does so until it has its Feeds, and a shipment until it has
// its answers. So shipments grow with the node's load, as in a group commit. A nil Courier holds nothing.
func (c *Courier) hold(r route) (release func()) {
	if c == nil || r.shards.Count < minWide {
		return func() {}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.holds[r]
	if h == nil {
		h = &holds{released: make(chan struct{})}
		c.holds[r] = h
	}
	h.count++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		h.count--
		if h.count == 0 {
			delete(c.holds, r)
			close(h.released)
		}
	})
}

// send delivers one feeder's Feeds, and calls answer for each. They are by fed shard, and some may be nil. They must not change afterwards.
// release ends the feeder's hold.
func (c *Courier) send(ctx context.Context, r route, feeds []*shard.Feed, release func(), answer func(to keyspace.ShardID, res *shard.Result, err error)) {
	gathering, full := context.WithCancel(ctx)
	defer full()
	s, first := c.put(r, feeds, full)
	release()
	if first {
		c.gather(gathering, r, s)
		c.ship(clock.WithBurst(ctx, s.burst), r, s)
	}
	ended := clock.Await(ctx, s.sent)
	for to, f := range feeds {
		switch p := &s.parcels[to]; {
		case f == nil:
		case ended != nil:
			answer(keyspace.ShardID(to), nil, ended)
		case p.err != nil:
			answer(keyspace.ShardID(to), nil, p.err)
		default:
			answer(keyspace.ShardID(to), &p.each[slices.Index(p.List, f)], nil)
		}
	}
}

// put adds Feeds to the open shipment, or begins one that calls full once every shard has added to it.
func (c *Courier) put(r route, feeds []*shard.Feed, full context.CancelFunc) (s *shipment, first bool) {
	from := cmp.Or(feeds...).From
	c.mu.Lock()
	defer c.mu.Unlock()
	s = c.open[r]
	first = s == nil || s.from[from] // a feeder that has given up may have a successor
	if first {
		s = &shipment{departure: c.departure(r, !slices.Contains(feeds, nil)), parcels: make([]parcel, len(feeds)),
			from: map[keyspace.ShardID]bool{}, full: full, sent: make(chan struct{})}
		c.open[r] = s
	}
	for to, f := range feeds {
		if f == nil {
			continue
		}
		p := &s.parcels[to]
		if len(p.List) == 0 {
			s.burst.Expect()
		}
		p.List = append(p.List, f)
		s.feeds++
	}
	s.from[from] = true
	if len(s.from) == min(r.shards.Count, shard.MaxFeeds) {
		delete(c.open, r)
		s.full()
	}
	return s, first
}

// departure returns that of a new shipment. Those for all shards, such as polls, leave together whatever their routes. c.mu is held.
func (c *Courier) departure(r route, toAll bool) departure {
	now, linger := time.Now(), c.linger(r.shards.Count)
	own := departure{now.Add(linger), &clock.Burst{Urgent: true}}
	if !toAll {
		return own
	}
	if !now.Before(c.next[linger].at) {
		c.next[linger] = own
	}
	return c.next[linger]
}

// gather waits for more Feeds, and then closes the shipment. With fewer Feeds than shards there is less to save, so it waits that much less.
func (c *Courier) gather(ctx context.Context, r route, s *shipment) {
	perFeed := c.linger(r.shards.Count) / time.Duration(r.shards.Count)
	c.mu.Lock()
	defer c.mu.Unlock()
	for ctx.Err() == nil {
		wait := time.Until(s.at) - time.Duration(max(r.shards.Count-s.feeds, 0))*perFeed
		if wait <= 0 {
			break
		}
		c.mu.Unlock()
		clock.Sleep(ctx, wait)
		c.mu.Lock()
	}
	if h := c.holds[r]; h != nil {
		c.mu.Unlock()
		select {
		case <-h.released:
		case <-ctx.Done():
		case <-time.After(maxHold):
		}
		c.mu.Lock()
	}
	if c.open[r] == s {
		delete(c.open, r)
	}
}

// ship proposes the parcels of a closed shipment.
func (c *Courier) ship(ctx context.Context, r route, s *shipment) {
	defer close(s.sent)
	defer c.hold(r)()
	var sending sync.WaitGroup
	for to := range s.parcels {
		if p := &s.parcels[to]; len(p.List) > 0 {
			sending.Go(func() {
				stack.Grow()
				p.each, p.err = c.propose(ctx, r.shards.At(keyspace.ShardID(to)), &p.Feeds)
			})
		}
	}
	sending.Wait()
}

// propose sorts some Feeds, and returns their results.
func (c *Courier) propose(ctx context.Context, to keyspace.ShardID, feeds *shard.Feeds) ([]shard.Result, error) {
	slices.SortFunc(feeds.List, func(a, b *shard.Feed) int { return cmp.Compare(a.From, b.From) })
	res, err := c.shards.Propose(ctx, to, feeds)
	switch {
	case errors.Is(err, shard.ErrInvalid): // one Feed may be invalid, or need a format that this shard lacks yet
		return c.proposeEach(ctx, to, feeds.List)
	case err == nil && len(res.Each) != len(feeds.List):
		return nil, fmt.Errorf("%s: %s", res.Code, res.Reason)
	}
	return res.Each, err
}

func (c *Courier) proposeEach(ctx context.Context, to keyspace.ShardID, feeds []*shard.Feed) (each []shard.Result, err error) {
	each = make([]shard.Result, len(feeds))
	for i := 0; i < len(feeds) && err == nil; i++ {
		each[i], err = c.shards.Propose(ctx, to, feeds[i])
	}
	return each, err
}
