package owner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// checkWithin is how long the grants of resting shards wait together for proof of leadership. A shard that takes longer gets its
	// proof alone, so that it does not delay the others.
	checkWithin = 50 * time.Millisecond
	// removedEvery is how often resting shards are checked for the region's removal. They serve nothing from the moment of the removal.
	removedEvery = time.Second
)

// Renewer renews the leases of all of a node's shards on which nothing else happens, with one timer and one check of leadership.
// It is safe for concurrent use.
type Renewer struct {
	clock   Clock
	tick    time.Duration
	flush   func()
	end     context.CancelFunc
	running sync.WaitGroup
	added   chan struct{} // has a value after the first shard began to rest
	granted chan struct{} // has a value while grants wait

	mu struct {
		sync.Mutex
		resting []*leading
		grants  []restingGrant
	}
}

// restingGrant is a Grant that waits for proof of leadership.
type restingGrant struct {
	by *leading
	outgoing
	passed func(context.Context) bool
}

// NewRenewer returns a Renewer for shards with the given Options.Clock and Options.Tick. It calls flush after each round of messages,
// which then need no timer; see Exchange.Flush. Close ends it.
func NewRenewer(c Clock, tick time.Duration, flush func()) *Renewer {
	ctx, end := context.WithCancel(context.Background())
	r := &Renewer{clock: c, tick: tick, flush: flush, end: end, added: make(chan struct{}, 1), granted: make(chan struct{}, 1)}
	r.running.Go(func() { r.ticks(ctx) })
	r.running.Go(func() { r.proves(ctx) })
	return r
}

// Close ends the Renewer. The leases of resting shards then expire.
func (r *Renewer) Close() {
	r.end()
	r.running.Wait()
}

func (r *Renewer) add(l *leading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.resting = append(r.mu.resting, l)
	if len(r.mu.resting) == 1 {
		clock.Wake(r.added)
	}
}

func (r *Renewer) remove(l *leading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.resting = slices.DeleteFunc(r.mu.resting, func(other *leading) bool { return other == l })
}

// ticks does at each tick what the resting shards would do.
func (r *Renewer) ticks(ctx context.Context) {
	var resting []*leading
	var checked time.Duration // when they were last checked for a removal
	for {
		r.mu.Lock()
		resting = append(resting[:0], r.mu.resting...)
		r.mu.Unlock()
		if len(resting) == 0 {
			if clock.Await(ctx, r.added) != nil {
				return
			}
			continue
		}
		trusted, now := r.clock.Trusted(), r.clock.Now()
		stamp := now - now%r.tick
		checks := stamp-checked >= removedEvery
		if checks {
			checked = stamp
		}
		for _, l := range resting {
			if !trusted || checks && l.o.Replica.State().Removed() {
				l.signal()
				continue
			}
			for _, ask := range l.restingTick(now, stamp) {
				ask.message.Stamp = stamp
				l.o.Regions.Send(ask.to, l.id, ask.message, nil)
			}
		}
		r.flush()
		clear(resting)
		if !clock.Sleep(ctx, stamp+r.tick-r.clock.Now()) {
			return
		}
	}
}

// grant queues a resting shard's Grant.
func (r *Renewer) grant(l *leading, grant outgoing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.mu.grants) >= maxProofs {
		l.stats.dropped.Add(1)
		return
	}
	r.mu.grants = append(r.mu.grants, restingGrant{by: l, outgoing: grant})
	clock.Wake(r.granted)
}

// proves sends the queued grants of the shards that this node still leads.
func (r *Renewer) proves(ctx context.Context) {
	var grants []restingGrant
	for clock.Await(ctx, r.granted) == nil {
		r.mu.Lock()
		grants, r.mu.grants = r.mu.grants, grants[:0]
		r.mu.Unlock()
		for i := range grants {
			l := grants[i].by
			grants[i].passed = l.o.Replica.CheckLeadership(l.term)
		}
		within, cancel := context.WithTimeout(ctx, checkWithin)
		for i := range grants {
			if g := &grants[i]; g.passed(within) {
				g.by.o.Regions.Send(g.to, g.by.id, g.message, nil)
			} else {
				g.by.awaitProof(g.outgoing)
			}
		}
		cancel()
		r.flush()
		clear(grants)
	}
}
