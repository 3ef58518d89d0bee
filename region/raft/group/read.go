package group

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Linearizable returns when this node is known to lead and its machine holds every command that was acknowledged, by any
// leader, before the call. It returns an index at or above theirs, which the machine has reached. It takes no longer than
// ctx and Config.ProposeTimeout allow. Errors are *NotLeaderError, ErrUnavailable and ErrStopped.
func (g *Group) Linearizable(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, g.host.cfg.ProposeTimeout)
	defer cancel()
	return g.LinearizableFor(ctx, TermProof{})
}

// LinearizableFor is Linearizable for a query, which waits for a machine that is behind for as long as ctx allows and this node leads.
// If another member has forwarded the query, and its term is proof enough, nobody else is asked.
func (g *Group) LinearizableFor(ctx context.Context, w TermProof) (uint64, error) {
	if g.awaitLeader(ctx, time.Now()); !g.IsLeader() {
		return 0, &NotLeaderError{Leader: g.Leader()}
	}
	commit, ok := g.proven(w)
	if !ok {
		var err error
		if commit, err = g.readIndex(ctx); err != nil {
			return 0, err
		}
	}
	index, err := g.lastCommand(commit)
	if err != nil {
		return 0, err
	}
	return index, g.waitAppliedAsLeader(ctx, index)
}

// leadsEvery is the interval at which a read that waits for the machine checks that this node still leads.
const leadsEvery = time.Second

// waitAppliedAsLeader is WaitApplied that fails once this node no longer leads. The read would still be right, but the machine may
// hang on the disk that has cost the node its leadership.
func (g *Group) waitAppliedAsLeader(ctx context.Context, index uint64) error {
	for g.applied.get() < index {
		period, cancel := context.WithTimeout(ctx, leadsEvery)
		err := g.WaitApplied(period, index)
		cancel()
		switch {
		case !errors.Is(err, ErrUnavailable) || ctx.Err() != nil:
			return err
		case !g.IsLeader():
			return &NotLeaderError{Leader: g.Leader()}
		}
	}
	return nil
}

// Applying reports whether the machine has yet to apply a command at or below a committed index. It is false while the disk stalls.
func (g *Group) Applying(commit uint64) bool {
	index, err := g.lastCommand(commit)
	return err == nil && index > g.applied.get() && !g.host.Stalled()
}

// WaitApplied returns when the machine has applied the command at index, or one above it.
func (g *Group) WaitApplied(ctx context.Context, index uint64) error {
	err := g.applied.wait(ctx, index, g.stopped)
	if err != nil && !errors.Is(err, ErrStopped) {
		return fmt.Errorf("%w: the replica has applied Raft index %d, and has not yet reached %d: %w", ErrUnavailable, g.applied.get(), index, err)
	}
	return err
}

// barrier applies here everything that earlier leaders committed, once a term: before that a new leader does not know its commit index.
// Only the read round in progress calls it.
func (g *Group) barrier(ctx context.Context) error {
	term := g.raft.CurrentTerm()
	if g.barrierPassed(term) {
		return nil
	}
	pending := &g.reads.barrier
	err := g.await(ctx, func() raft.Future {
		if pending.wait == nil || pending.term != term {
			// The wait for room in Raft's queue has no timeout either, since its error would be left to the next round.
			*pending = pendingBarrier{term, sync.OnceValue(func() error { return g.raft.Barrier(0).Error() })}
		}
		return *pending
	})
	if ctx.Err() == nil {
		*pending = pendingBarrier{}
	}
	if err != nil {
		return g.readError(err)
	}
	// If the term changed meanwhile, the next read issues the barrier.
	if g.raft.CurrentTerm() == term {
		g.mu.Lock()
		g.mu.barrier = max(g.mu.barrier, term)
		g.mu.Unlock()
		return nil
	}
	return &NotLeaderError{Leader: g.Leader()}
}

// pendingBarrier is a barrier that several rounds can wait for. A round that runs out of time leaves it to the next: a new one would
// queue behind later commands, and none would be passed in time while the machine stays behind.
type pendingBarrier struct {
	term uint64
	wait func() error
}

// Error implements raft.Future.
func (b pendingBarrier) Error() error { return b.wait() }

// barrierPassed reports whether the barrier of a term has been passed.
func (g *Group) barrierPassed(term uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.barrier == term
}

// await asks and waits for the answer, but no longer than ctx.
func (g *Group) await(ctx context.Context, ask func() raft.Future) error {
	if !g.calls.begin() {
		return ErrStopped
	}
	future, done := ask(), make(chan error, 1)
	go func() {
		defer g.calls.end()
		done <- future.Error()
	}()
	for {
		stalled, changed := g.host.watchdog.Stall()
		if stalled {
			return errStalled
		}
		select {
		case err := <-done:
			return err
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// lastCommand returns the index of the last command at or below index: Raft's own entries never reach the machine.
func (g *Group) lastCommand(index uint64) (uint64, error) {
	for applied := g.applied.get(); index > applied; index-- {
		var entry raft.Log
		err := g.log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break // behind a snapshot, which the state is not
		}
		if err != nil {
			return 0, err
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return min(index, g.applied.get()), nil
}

// ReadLog returns the command at index, if it has been applied here and the log still holds it. It is not ok for
// indexes of Raft's own entries either: LogBounds tells those apart.
func (g *Group) ReadLog(index uint64) (command []byte, ok bool, err error) {
	if index > g.applied.get() {
		return nil, false, nil
	}
	return g.host.logs.Read(g.shard, index)
}

// Seen names the last entry of a log that somebody has looked at. Two logs that have this entry are equal up to it.
type Seen struct{ index, term uint64 }

// Unapplied calls each with the commands in this node's log that it has not applied, and returns up to where it has looked.
// After a crash there are many until somebody leads, and some may never be committed. It continues after seen if the log
// still has that entry. It leaves out commands that can't be read.
func (g *Group) Unapplied(seen Seen, each func(index uint64, command []byte)) Seen {
	next := g.applied.get() + 1
	if seen.index >= next && g.termAt(seen.index) == seen.term {
		next = seen.index + 1
	}
	last, _ := g.log.LastIndex()
	term := g.termAt(last) // before the commands are read: where others replace them meanwhile, the next call looks again
	for index := next; index <= last; index++ {
		if command, ok, err := g.host.logs.Read(g.shard, index); err == nil && ok {
			each(index, command)
		}
	}
	return Seen{last, term}
}

// lastStored returns the index of the last entry in the log, 0 if there is none.
func (g *Group) lastStored() uint64 {
	last, _ := g.log.LastIndex()
	return last
}

// termAt returns the term of an entry of the log, or 0 if there is none.
func (g *Group) termAt(index uint64) uint64 {
	var entry raft.Log
	if err := g.log.GetLog(index, &entry); err != nil {
		return 0
	}
	return entry.Term
}

// Indexes returns the commit index and the last index of the log.
func (g *Group) Indexes() (commit, last uint64) { return g.raft.CommitIndex(), g.raft.LastIndex() }

// LogBounds returns the first index that the log still holds and the last one that the machine has applied.
func (g *Group) LogBounds() (first, applied uint64) {
	first, _ = g.log.FirstIndex()
	return first, g.applied.get()
}

// Status is what a group knows about itself without asking others.
type Status struct {
	Shard    uint32
	Role     string // Leader, Follower, Candidate or Shutdown
	Leader   Member // zero if unknown
	Term     uint64
	Commit   uint64 // as far as this node knows
	Applied  uint64 // last command that the machine has applied
	FirstLog uint64 // first entry still held, 0 when the log is empty
	LastLog  uint64
	// Staleness is how long ago this node heard from its leader: 0 on the leader itself, within its lease, and the greatest
	// Duration when it never did. The commit index can be older; see UpdateFollowers.
	Staleness time.Duration
	Empty     bool // no leader has given this node anything yet
	// LeaderCommit is the highest commit index that this node has heard of. It is above Commit while the log here lacks entries.
	LeaderCommit uint64
	// CatchingUp says that the log here has not matched a leader's since the start, or since the last snapshot came.
	CatchingUp bool
}

// Leads reports whether the node believed itself to be the leader.
func (s Status) Leads() bool { return s.Role == raft.Leader.String() }

// Status describes the group at this moment.
func (g *Group) Status() Status {
	role := g.raft.State()
	s := Status{
		Shard: g.shard, Role: role.String(), Leader: g.Leader(), Term: g.raft.CurrentTerm(), Commit: g.raft.CommitIndex(),
		LastLog: g.raft.LastIndex(), Staleness: math.MaxInt64, Empty: g.isEmpty(),
	}
	s.FirstLog, s.Applied = g.LogBounds()
	s.LeaderCommit = max(s.Commit, g.catchUp.leaderCommit.Load())
	s.CatchingUp = role != raft.Leader && (!g.catchUp.reached(s.Commit) || g.Fenced())
	switch contact := g.raft.LastContact(); {
	case role == raft.Leader:
		s.Staleness = 0
	case !contact.IsZero():
		s.Staleness = time.Since(contact)
	}
	return s
}
