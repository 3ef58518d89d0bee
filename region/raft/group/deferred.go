package group

import (
	"context"

	"github.com/watershed-db/watershed/internal/clock"
)

// Deferred is a command that waits to be piggybacked on another one; see SubmitBatched. It then costs no fsync and no message of
// its own. Like any command, it has no result before it is committed and applied.
type Deferred struct {
	ctx     context.Context
	command []byte
	waiter  *waiter
}

// Defer prepares a command. The caller must call Propose next, since other commands may wait for that.
func (g *Group) Defer(ctx context.Context, command []byte) *Deferred {
	x := g.newWaiter(ctx, command)
	x.deferred = true
	return &Deferred{ctx: ctx, command: command, waiter: x}
}

// Propose is Group.ProposeBatched. It waits until another command takes this one along, or until due is closed.
func (d *Deferred) Propose(due <-chan struct{}) (index uint64, result any, err error) {
	x, g := d.waiter, d.waiter.group
	var list []*waiter
	select {
	case list = <-x.released:
	case <-due:
		g.host.batcher.join(clock.BurstOf(d.ctx), x)
		list = <-x.released
	}
	submitAll(list)

	ctx, cancel := context.WithTimeout(d.ctx, g.host.cfg.ProposeTimeout)
	defer cancel()
	index, result, err = x.proposal.Wait(ctx)
	if leaderUndecided(err) {
		return g.ProposeBatched(ctx, d.command)
	}
	return index, result, err
}
