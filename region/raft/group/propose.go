package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// busyWait is the retry delay for a proposer while too much is in flight: a few rounds of replication.
const busyWait = 100 * time.Millisecond

// Proposal is a command on its way through the log.
type Proposal struct {
	group  *Group
	done   chan struct{}
	index  uint64
	result any
	err    error
}

// Propose replicates and applies command, and returns its index and what the machine's Apply returned on this node. It takes no longer
// than ctx and Config.ProposeTimeout allow. The command must not be changed any more. While no leader is known, it waits a moment.
//
// An error is one of *NotLeaderError, ErrUnavailable, ErrStopped, ErrTooLarge and, while Config.MaxUnderWay or
// Config.MaxBacklog is used up, *limit.Exhausted. If it is also ErrIndefinite, the command may still be applied; otherwise
// it will not.
func (g *Group) Propose(ctx context.Context, command []byte) (index uint64, result any, err error) {
	return g.propose(ctx, command, g.Submit)
}

// ProposeBatched is Propose for commands that several nodes send at about the same time. It may wait a moment for the others, since
// a batch in the log costs little more than one command.
func (g *Group) ProposeBatched(ctx context.Context, command []byte, behind ...*Deferred) (index uint64, result any, err error) {
	return g.propose(ctx, command, func(ctx context.Context, command []byte) *Proposal { return g.SubmitBatched(ctx, command, behind...) })
}

func (g *Group) propose(ctx context.Context, command []byte, submit func(context.Context, []byte) *Proposal) (index uint64, result any,
	err error) {
	ctx, cancel := context.WithTimeout(ctx, g.host.cfg.ProposeTimeout)
	defer cancel()
	for from := time.Now(); ; {
		g.awaitLeader(ctx, from)
		index, result, err = submit(ctx, command).Wait(ctx)
		if !leaderUndecided(err) || time.Since(from) > g.host.cfg.LeaderWait || ctx.Err() != nil {
			return index, result, err
		}
		g.pauseUntil(ctx, g.leaderships.known(), leaderRetryPause)
	}
}

// leaderUndecided reports whether a command was turned away because it is not known yet who leads.
func leaderUndecided(err error) bool {
	var elsewhere *NotLeaderError
	return errors.Is(err, errTransferring) || (errors.As(err, &elsewhere) && elsewhere.Leader.ID == "")
}

// Submit proposes command and returns without waiting for its outcome. If one goroutine submits several commands to a
// leader, those that reach the log are in that order.
func (g *Group) Submit(ctx context.Context, command []byte) *Proposal {
	return g.submit(ctx, command, false)
}

func (g *Group) submit(ctx context.Context, command []byte, batched bool) *Proposal {
	g.transport.DelayCommitNotices(batched)
	p := &Proposal{group: g, done: make(chan struct{})}
	timeout := g.host.cfg.ProposeTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	switch {
	case len(command) > g.host.cfg.MaxCommand:
		p.err = fmt.Errorf("%w: it has %d bytes, and the limit is %d. Make it smaller", ErrTooLarge, len(command), g.host.cfg.MaxCommand)
	case timeout <= 0 || ctx.Err() != nil:
		p.err = fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
	}
	if p.err == nil && g.host.Stalled() {
		p.err = &NotLeaderError{Leader: g.Leader()}
	}
	if transferee, moves := g.transferringTo(); p.err == nil && moves {
		p.err = &NotLeaderError{Leader: transferee}
	}
	if p.err == nil {
		p.err = g.backlog.room(g.raft.CommitIndex())
	}
	size := int64(len(command))
	if p.err == nil {
		p.err = g.underWay.Take(size)
	}
	if p.err == nil && !g.calls.begin() {
		g.underWay.Give(size)
		p.err = ErrStopped
	}
	if p.err != nil {
		close(p.done)
		return p
	}
	g.held.Add(len(command))
	future := g.raft.ApplyLog(raft.Log{Data: command, Extensions: appendChecksum(nil, command)}, timeout)
	go func() {
		defer g.calls.end()
		defer close(p.done)
		defer g.underWay.Give(size)
		defer g.held.Add(-int(size))
		if err := future.Error(); err != nil {
			p.err = g.proposeError(err)
			return
		}
		p.index, p.result = future.Index(), future.Response()
		if p.result == errSkipped {
			p.result, p.err = nil, fmt.Errorf("%w: %w", ErrIndefinite, errSkipped)
		}
	}()
	return p
}

// Wait waits for the outcome, which Propose describes. It may be called more than once.
func (p *Proposal) Wait(ctx context.Context) (index uint64, result any, err error) {
	for {
		stalled, changed := p.group.host.watchdog.Stall()
		select {
		case <-p.done:
			return p.index, p.result, p.err
		default:
		}
		if stalled {
			return 0, nil, fmt.Errorf("%w: %w", ErrIndefinite, errStalled)
		}
		select {
		case <-changed:
		case <-p.done:
		case <-p.group.ended:
			select {
			case <-p.done:
				return p.index, p.result, p.err
			default:
				return 0, nil, fmt.Errorf("%w: %w", ErrStopped, ErrIndefinite)
			}
		case <-ctx.Done():
			err := context.Cause(ctx)
			if errors.Is(err, context.DeadlineExceeded) {
				err = ErrUnavailable
			}
			return 0, nil, fmt.Errorf("%w: %w", ErrIndefinite, err)
		}
	}
}
