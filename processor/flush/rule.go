// Package flush decides when a worker sends a shard's batch, and says what reads may demand of it. It is pure: times are arguments.
// DESIGN.md gives the reasons.
package flush

import (
	"time"

	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/internal/timing"
)

// MaxWait is the longest that the budget holds a batch back. It stays below the 5 s that a read waits for the records that it names:
// such a read in another region does not get a flush of its own.
const MaxWait = timing.MaxFlush

const (
	// backlogWait is how long records gather, at least, while their logs have more. Nobody can see the newest state before all is read.
	backlogWait = timing.BacklogFlush
	// unwatchedIntervals is for how many intervals records gather, at least, while nobody waits for them.
	unwatchedIntervals = 5
	// maxStepIntervals bounds how far apart the moments of flushes are moved. Longer steps would gather bursts that delay other jobs.
	maxStepIntervals = 4
	// replicationWait is the longest that the Replication account holds a batch back. A source that stands for two seconds can look absent.
	replicationWait = timing.ReplicationFlush

	// Prices are processor time. They are not measured, or one slow shard would slow every job.
	advancePrice, rangePrice = 400 * time.Microsecond, 36 * time.Microsecond
	// A shard is congested if its commits take longer than promptCommit, and than one part in commitShare of the time between two flushes.
	// Its price then rises in proportion, up to maxCongestion times.
	promptCommit, commitShare, maxCongestion = 20 * time.Millisecond, 16, 3
	// recordIncome is what each record that is read adds to the account of watches: a large load can afford more flushes.
	recordIncome = 40 * time.Nanosecond
	// narrowWeight is the part of a job with one busy shard, by that of a job with many. Little serves the first in full.
	narrowWeight = 3
)

// Account is a part of the budget. Each kind of waiter has its own, so none can starve another.
type Account uint8

// The accounts.
const (
	Free Account = iota // the batch goes without paying
	Reads
	Watches
	Followers
	Replication // a limit within Followers, which pays for the same batches
	Nobody
	accounts
)

// dilution says how many seconds each account needs to earn one of processor time.
var dilution = [accounts]time.Duration{Reads: 8, Watches: 8, Followers: 8, Replication: 16, Nobody: 32}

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

// Rule decides for all batches of a node: a batch goes when its deadline has come and its waiter's account can pay. Set the intervals
// before the first use. It is not safe for concurrent use.
type Rule struct {
	Interval      time.Duration // the deadline of watchers, followers and replication
	EmptyInterval time.Duration // the deadline of a batch without news

	accounts [accounts]income.Account
}

// Due returns when a batch is to be flushed unless an account changes before, and who pays then.
func (r *Rule) Due(b Batch) (at time.Time, payer Account) {
	if b.Pressing {
		return b.Flushed, Free
	}
	followed := b.Followed || b.Watched && b.Replicated
	unwatched := !b.Watched && !followed
	deadline := r.Interval
	if unwatched && !b.Replicated {
		deadline *= unwatchedIntervals
	}
	if !b.News {
		deadline = r.EmptyInterval
	} else if !b.Live {
		deadline = max(r.Interval, backlogWait)
	}
	waiters := [accounts]bool{Watches: b.Watched, Followers: followed, Replication: unwatched && b.Replicated, Nobody: unwatched && !b.Replicated}
	for account, waits := range waiters {
		if !waits {
			continue
		}
		if t, p := r.dueFor(b, Account(account), deadline); at.IsZero() || t.Before(at) {
			at, payer = t, p
		}
	}
	if b.Read {
		if t, p := r.dueFor(b, Reads, 0); t.Before(at) {
			at, payer = t, p
		}
	}
	return at, payer
}

// dueFor returns when a batch is due for one waiter.
func (r *Rule) dueFor(b Batch, a Account, deadline time.Duration) (time.Time, Account) {
	wait := r.heldFor(b, a)
	if a == Replication {
		wait = max(min(wait, replicationWait), r.heldFor(b, Followers))
	}
	if wait >= MaxWait {
		wait, a = MaxWait, Free
	}
	wait = max(wait, deadline)
	if deadline > 0 {
		wait = r.aligned(b.Flushed, deadline, wait)
	}
	return b.Flushed.Add(wait), a
}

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

// heldFor returns for how long after its last flush an account holds a batch back. An account may go into debt for a batch that is as old as
// the debt is long, or as many times older as it is dearer than the cheapest. So old and cheap batches go first, and no queue is needed.
func (r *Rule) heldFor(b Batch, a Account) time.Duration {
	weight := float64(price(b.Ranges)) / float64(advancePrice)
	debt := r.accounts[a].Debt(b.Job, b.Flushed) // as of Flushed; it falls while the batch ages
	return time.Duration(float64(debt) * weight / (1 + weight))
}

func price(ranges int) time.Duration { return advancePrice + time.Duration(ranges)*rangePrice }

// Advance is what the rule knows of a batch that is being sent.
type Advance struct {
	Job      income.Job
	Busy     int // how many of the job's shards got news with their last Advance
	Ranges   int
	Gathered time.Duration // since the shard's last Advance was sent
	Commit   time.Duration // how long the shard has lately taken to accept one
}

// congestion returns the factor by which the price rises. Where Advances queue, sending more makes no record visible sooner.
func (x Advance) congestion() float64 {
	allowed := max(promptCommit, x.Gathered/commitShare)
	return min(max(float64(x.Commit)/float64(allowed), 1), maxCongestion)
}

// Pay charges an account for an Advance.
func (r *Rule) Pay(now time.Time, a Account, x Advance) {
	if a == Free {
		return
	}
	weight := max(narrowWeight/float64(max(x.Busy, 1)), 1)
	cost := price(x.Ranges) * dilution[a]
	if a != Reads { // a query that gets no flush misses records
		cost = time.Duration(float64(cost) * x.congestion())
	}
	r.accounts[a].Pay(now, income.Payment{Job: x.Job, Weight: weight, Price: cost, MaxDebt: 2 * MaxWait})
	if a == Replication {
		r.Pay(now, Followers, x)
	}
}

// Earn credits the accounts of watchers, followers and replication for records that a job has read, each in proportion to its income.
func (r *Rule) Earn(job income.Job, records int) {
	for _, a := range [...]Account{Watches, Followers, Replication} {
		r.accounts[a].Earn(job, time.Duration(records)*recordIncome*dilution[Watches])
	}
}
