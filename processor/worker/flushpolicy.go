package worker

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace"
)

// maxLinger is the longest time that a shard's records gather while their logs have more.
const maxLinger = time.Second

// unseenFor is how many intervals records gather while nobody would see them sooner.
const unseenFor = 5

// flushPolicy is what decides when a shard's batch is flushed. Times count from the shard's last flush.
//
// A record costs less when more records share its cell, its Advance and its place in the replicated log. So a batch gathers
// for longer while logs have more records: nobody can see the newest state before all of that is read anyway. That they bring none
// for a moment means nothing: a fetch takes its time. Somebody may wait for records from a log that was read to its end, so these go
// out as soon as pace allows, and at once if they close a window whose rows are to be sent.
type flushPolicy struct {
	interval time.Duration // see Config.FlushInterval
	took     time.Duration // how long flushes take
	flushed  time.Time
	live     bool // the batch may hold records of a log that was read to its end
	closes   bool // see task.closeWindow
	unseen   bool // see task.isUnseen
	memoryBudget
}

// memoryBudget is the memory that is left for gathering.
type memoryBudget struct {
	size, most   int   // bytes of the batch, and their bound
	used, memory int64 // bytes that the worker uses, and their bound
}

// full reports whether reading has to wait for a flush.
func (r memoryBudget) full() bool { return r.used >= r.memory || r.size >= r.most }

// tight reports whether it is time to flush, so that reading need not wait.
func (r memoryBudget) tight() bool { return r.used >= r.memory/2 || r.size >= r.most/2 }

// due returns when to flush the shard.
func (g flushPolicy) due() time.Duration {
	if g.closes && g.live && !mutant.On("closes-at-the-next-flush") {
		return 0
	}
	wait := linger(g.interval, g.took)
	soon := untilSlot(g.flushed, wait)
	switch {
	case g.tight():
		return soon
	case g.live && g.unseen:
		return untilSlot(g.flushed, unseenFor*g.interval)
	case g.live && !mutant.On("gathers-at-the-end"):
		return soon
	}
	return max(soon, untilSlot(g.flushed, max(maxLinger, wait)))
}

// flushPolicyOf returns the state of a shard's batch.
func (t *task) flushPolicyOf(to *target) flushPolicy {
	return flushPolicy{
		interval: t.f.w.config.FlushInterval, took: to.recentFlushTime(), flushed: to.flushed,
		live: t.ending != nil || !t.reached.Before(to.flushed), closes: to.closes, unseen: t.unseen && !to.urgent, memoryBudget: t.budgetOf(to),
	}
}

// isUnseen reports whether only reads that call Unflushed look at the task's records, and the task has served those lately. Folds and
// triggers act on each record, and any record may end a session whose row is to be sent.
func (t *task) isUnseen(now time.Time) bool {
	j := t.f.job
	acts := j.Needs().Prompt || j.Window.Kind == keyspace.Session && len(j.Emit.Sinks) > 0
	return !acts && now.Sub(t.unserved) > unservedFor && !t.f.w.config.Followed()
}

// closeWindow has all shards flushed at once if s is the last of the task's sources to pass the end of a window, since the window's
// rows wait for that. It does so at most once in a flush interval, however short the windows are.
func (t *task) closeWindow(s *source, now time.Time) {
	if len(t.f.job.Emit.Sinks) == 0 || now.Sub(t.closed) < t.f.w.config.FlushInterval ||
		slices.ContainsFunc(t.sources, func(o *source) bool { return o.watch < s.watch && o.state != idle }) {
		return
	}
	if !t.closed.IsZero() { // else the task has just begun, perhaps for a lost worker, and must not yield
		t.apart = now.Sub(t.closed)
	}
	t.closed = now
	for _, to := range t.targets {
		to.closes = true
	}
}

// Bounds on how long a task yields: a time, and its share of the time between two windows.
const maxYield, yieldShare = 150 * time.Millisecond, 20

// yieldFor returns how long a task yields after it has closed a window in took, apart from the one before. The rows need about five
// more such round trips. So a region with processors to spare, where those are short, hardly waits. Unseen records gather for longer
// than any pause, so then it lasts as long as it may.
func yieldFor(took, apart time.Duration, unseen bool) time.Duration {
	most := min(maxYield, apart/yieldShare)
	if unseen {
		return most
	}
	return min(5*took, most)
}

// yield makes the task pause when the last shard has answered the flush that closes a window. The window's rows are being sent
// now, and small fetches and flushes would take the processors from them. A read ends the pause, and while reads keep coming there is none.
func (t *task) yield(to *target, now time.Time) {
	closing := to.closing
	to.closing = false
	if closing && t.ending == nil && now.Sub(t.asked) > time.Second && !slices.ContainsFunc(t.targets, func(o *target) bool {
		return o.closing || o.closes && !t.feed.Parked(o.shard) || len(o.wanted) > 0
	}) {
		t.yields = now.Add(yieldFor(now.Sub(t.closed), t.apart, t.unseen))
	}
}

func (t *task) budgetOf(to *target) memoryBudget {
	return memoryBudget{size: t.feed.BatchSize(to.shard), most: t.batch, used: t.f.w.used.Load(), memory: t.f.w.config.Memory}
}
