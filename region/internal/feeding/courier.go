package feeding

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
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

// Courier is the Shards of all of a node's feeders. Every shard tells every other of its progress, mostly at the same moment. The
// Courier puts such bare Feeds into one command for each edge and shard, and sends these commands together.
type Courier struct {
	shards  Shards
	count   func(crdt.GenerationID) int
	allowed func(keyspace.ShardID) bool
	linger  func(shards int) time.Duration

	mu   sync.Mutex
	open map[address]*parcel
	next map[time.Duration]departure // by how long they gather, so that a narrow job does not wait for a wide one
}

// departure is when the open parcels leave.
type departure struct {
	at    time.Time
	burst *clock.Burst
}

type address struct {
	generation crdt.GenerationID
	edge       int
	to         keyspace.ShardID
}

// parcel is one command. The feeder that begins it sends it.
type parcel struct {
	shard.Feeds
	departure
	full context.CancelFunc
	sent chan struct{} // closed when the fields below are set
	res  shard.Result
	err  error
}

// NewCourier returns a Courier. count returns the number of a generation's shards, and allowed reports whether a shard's format has shard.Feeds.
func NewCourier(shards Shards, count func(crdt.GenerationID) int, allowed func(keyspace.ShardID) bool) *Courier {
	return &Courier{shards: shards, count: count, allowed: allowed, linger: lingerFor, open: map[address]*parcel{}, next: map[time.Duration]departure{}}
}

// Propose implements Shards.
func (c *Courier) Propose(ctx context.Context, to keyspace.ShardID, command shard.Command) (shard.Result, error) {
	f, ok := command.(*shard.Feed)
	if !ok || !f.Bare() || !c.allowed(to) {
		return c.shards.Propose(ctx, to, command)
	}
	clock.BurstOf(ctx).Arrive(nil) // it leaves with its parcel instead
	gathering, full := context.WithCancel(ctx)
	defer full()
	at := address{f.Generation, f.Edge, to}
	p, place := c.put(at, f, full)
	if place == 0 {
		clock.Sleep(gathering, time.Until(p.at))
		c.send(clock.WithBurst(ctx, p.burst), at, p)
	}
	select {
	case <-ctx.Done():
		return shard.Result{}, ctx.Err()
	case <-p.sent:
	}
	if errors.Is(p.err, shard.ErrInvalid) { // shards are raised one by one, and allowed may have gone by another one
		return c.shards.Propose(ctx, to, command)
	}
	if p.err != nil {
		return shard.Result{}, p.err
	}
	return p.res.Each[place], nil
}

// put adds a Feed to the open parcel, or begins one that calls full once every shard has added to it.
func (c *Courier) put(at address, f *shard.Feed, full context.CancelFunc) (p *parcel, place int) {
	count := c.count(at.generation)
	linger := c.linger(count)
	c.mu.Lock()
	defer c.mu.Unlock()
	p = c.open[at]
	if p == nil {
		if now := time.Now(); !now.Before(c.next[linger].at) {
			c.next[linger] = departure{now.Add(linger), &clock.Burst{Urgent: true}}
		}
		c.next[linger].burst.Expect()
		p = &parcel{departure: c.next[linger], full: full, sent: make(chan struct{})}
		c.open[at] = p
	}
	p.List = append(p.List, new(*f)) // its feeder may give up, and use it again
	if len(p.List) == min(count, shard.MaxFeeds) {
		delete(c.open, at)
		p.full()
	}
	return p, len(p.List) - 1
}

func (c *Courier) send(ctx context.Context, at address, p *parcel) {
	defer close(p.sent)
	c.mu.Lock()
	if c.open[at] == p {
		delete(c.open, at)
	}
	c.mu.Unlock()
	p.res, p.err = c.shards.Propose(ctx, at.to, &p.Feeds)
	if p.err == nil && len(p.res.Each) != len(p.List) {
		p.err = fmt.Errorf("%s: %s", p.res.Code, p.res.Reason)
	}
}
