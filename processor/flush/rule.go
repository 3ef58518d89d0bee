// Package flush decides when a worker sends a shard's batch, and says what reads may demand of it. It is pure: times are arguments.
// DESIGN.md gives the reasons.
package flush

import (
	"time"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/internal/timing"
)

// MaxWait is the longest that pacing holds a batch back. It stays below the 5 s that a read waits for the records that it names:
// such a read in another region does not get a flush of its own.
const MaxWait = timing.MaxFlush

const (
	// backlogWait is how long records gather, at least, while their logs have more. Nobody can see the newest state before all is read.
	backlogWait = timing.BacklogFlush
	// unwatchedIntervals is for how many intervals records gather, at least, while nobody waits for them.
	unwatchedIntervals = 5
	// maxStepIntervals bounds how far apart the moments of flushes are moved. Longer steps would gather bursts that delay other jobs.
	maxStepIntervals = 4
	// replicationWait is about the longest that a batch waits to save traffic. A source that stands for two seconds can look absent.
	replicationWait = timing.ReplicationFlush

	// Prices are as for a beat.Pacer. They are not measured, or one slow shard would slow its whole job.
	advancePrice, rangePrice = 3200 * time.Microsecond, 288 * time.Microsecond
	// The Advances of one flush share a message and an fsync on each node. While somebody waits for them, only one for each of a
	// region's usual nodes pays in full, and the others pay a part.
	flushNodes, furtherPart = 3, 8
)

// Waiter is the reason for a flush. It decides who pays.
type Waiter uint8

// The waiters.
const (
	Free Waiter = iota // the batch goes without paying
	Reader
	Watcher
	Follower
	Replication
	Nobody
	waiters
)

// sharedPrice multiplies the price of a flush in the account that all jobs share.
var sharedPrice = [waiters]float64{Watcher: 0.5, Follower: 1, Replication: 2, Nobody: 4}

// Batch is what the rule knows of a shard's batch.
type Batch struct {
	Job     income.Job
	Flushed time.Time // when the shard's last Advance was sent
	Ranges  int       // of that Advance
	News    bool      // it has cells, or moves the shard's time
	Live    bool      // a log was read to its end since Flushed

	// Who waits.
	Pressing bool // the rows of a window, a task that ends, or reading, for memory
	Read     bool // a read of its records
	Watched  bool // a watch, a local read, or a job that acts on each record
	Followed bool // a query of closed windows, or a query or sink of a job that is replicated
	// Replicated says that other regions take the batch, whether or not anybody waits for it there.
	Replicated bool
}

// waiter returns the most impatient one, apart from a read.
func (b Batch) waiter() Waiter {
	switch {
	case b.Watched:
		return Watcher
	case b.Followed:
		return Follower
	case b.Replicated:
		return Replication
	}
	return Nobody
}

// Rule decides for all batches of a node: a batch goes when its deadline has come and its job can pay. Set the exported fields
// before the first use. It is not safe for concurrent use.
type Rule struct {
	Interval      time.Duration // the deadline of watchers, followers and replication
	EmptyInterval time.Duration // the deadline of a batch without news
	Pacer         *beat.Pacer

	// shared limits the flushes that spare CPU is no reason for: those that cross regions, and those that nobody waits for.
	shared income.Account
}

// Due returns when a batch is to be flushed unless a debt changes before, and for whom.
func (r *Rule) Due(b Batch) (time.Time, Waiter) {
	if b.Pressing {
		return b.Flushed, Free
	}
	waiter, deadline := b.waiter(), r.Interval
	switch {
	case !b.News:
		deadline = r.EmptyInterval
	case !b.Live:
		deadline = max(r.Interval, backlogWait)
	case waiter == Nobody:
		deadline *= unwatchedIntervals
	}
	at, waiter := r.dueFor(b, waiter, deadline)
	if b.Read {
		if sooner, reader := r.dueFor(b, Reader, 0); sooner.Before(at) {
			return sooner, reader
		}
	}
	return at, waiter
}

// dueFor returns when a batch is due for one waiter.
func (r *Rule) dueFor(b Batch, w Waiter, deadline time.Duration) (time.Time, Waiter) {
	debt := r.Pacer.Debt(b.Job, w.kind(), b.Flushed)
	if w.shares(b.Replicated) {
		debt = max(debt, r.shared.Debt(b.Job, b.Flushed))
	}
	wait := beat.Wait(debt, float64(price(b.Ranges))/float64(advancePrice))
	if wait >= MaxWait {
		wait, w = MaxWait, Free
	}
	wait = max(wait, deadline)
	if deadline > 0 {
		wait = r.aligned(b.Flushed, deadline, wait)
	}
	return b.Flushed.Add(wait), w
}

// kind returns the bucket that pays for a waiter's flushes.
func (w Waiter) kind() beat.Kind {
	if w == Reader {
		return beat.Reads
	}
	return beat.Flushes
}

// shares reports whether the shared account pays too.
func (w Waiter) shares(replicated bool) bool { return w == Nobody || replicated && w != Reader }

// aligned shortens a wait so that it ends at a multiple of a step: the deadline, doubled for as long as the batch waits that long anyway.
// All workers and shards then flush at the same few moments, so their Advances share fsyncs, packets and wake-ups.
func (r *Rule) aligned(flushed time.Time, deadline, wait time.Duration) time.Duration {
	roundDown := func(wait, step time.Duration) time.Duration {
		return wait - (time.Duration(flushed.UnixNano())+wait)%step
	}
	step, least := deadline, time.Duration(0)
	for ; 2*step <= min(wait, maxStepIntervals*r.Interval); step *= 2 {
		least = roundDown(2*step-1, step) // or a longer wait could end sooner than a shorter one
	}
	return max(least, roundDown(wait, step))
}

func price(ranges int) time.Duration { return advancePrice + time.Duration(ranges)*rangePrice }

// Advance is what the rule knows of a batch that is being sent.
type Advance struct {
	Job        income.Job
	Ranges     int
	Place      int           // among those that its task sends at this moment
	Gathered   time.Duration // since the shard's last Advance was sent
	Replicated bool
}

// Pay charges for an Advance that was due for a waiter.
func (r *Rule) Pay(now time.Time, w Waiter, x Advance) {
	if w == Free {
		return
	}
	cost := price(x.Ranges)
	if x.Place >= flushNodes && (w == Watcher || w == Follower) {
		cost /= furtherPart
	}
	r.Pacer.Pay(now, x.Job, w.kind(), cost)
	if w == Replication && x.Gathered >= replicationWait {
		w = Follower
	}
	if w.shares(x.Replicated) {
		r.shared.Pay(now, income.Payment{Job: x.Job, Price: time.Duration(float64(cost) * sharedPrice[w]), MaxDebt: 2 * MaxWait})
	}
}
