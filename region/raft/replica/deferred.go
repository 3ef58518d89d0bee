package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// ProposeDeferred is Propose for the eager command that closes an outlet's batch. It waits for the next commands that bring the
// outlet's stage input, and enters the log right behind them. So one commit stores the input, closes the batch and opens the next.
// It goes alone if the stage has changed since g, or when the wait is over.
func (r *Replica) ProposeDeferred(ctx context.Context, c shard.Command, g *shard.OutletView, wait time.Duration) (shard.Result, error) {
	raw, err := r.encode(c)
	if err != nil {
		return shard.Result{}, err
	}
	if err := r.checkHealthy(); err != nil {
		return shard.Result{}, err
	}
	l := r.instance.Load()
	if err := r.validate(ctx, l.machine, c); err != nil {
		return shard.Result{}, err
	}

	waiting, hurry := context.WithTimeout(ctx, wait)
	defer hurry()
	d := &deferral{command: l.group.Defer(ctx, raw), outlet: g, hurry: hurry}
	r.deferrals.add(d)
	defer r.deferrals.remove(d)
	if r.State().HasNewInput(g) { // input that is applied from here on finds the deferral
		hurry()
	}
	r.updateFollowersAfter(l.group, c)
	_, applied, err := d.command.Propose(waiting.Done())
	return r.result(c, shard.KindOf(raw), 0, applied, err)
}

// deferral is a call of ProposeDeferred.
type deferral struct {
	command *group.Deferred
	outlet  *shard.OutletView
	hurry   func() // ends its wait
}

// deferrals are those of a replica, at most one for each outlet.
type deferrals struct {
	mu   sync.Mutex
	list []*deferral
}

func (ds *deferrals) add(d *deferral) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.list = append(ds.list, d)
}

func (ds *deferrals) remove(d *deferral) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.list = slices.DeleteFunc(ds.list, func(other *deferral) bool { return other == d })
}

// behind returns the commands that wait for c.
func (ds *deferrals) behind(c shard.Command, st *shard.State) (commands []*group.Deferred) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, d := range ds.list {
		if st.GivesInput(c, d.outlet) {
			commands = append(commands, d.command)
		}
	}
	return commands
}

// applied ends the wait of those that have missed their input, because it was already on its way, or was not foreseen. st includes c.
func (ds *deferrals) applied(c shard.Command, st *shard.State) {
	if f, ok := c.(*shard.Feed); ok && f.More {
		return
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, d := range ds.list {
		if st.HasNewInput(d.outlet) {
			d.hurry()
		}
	}
}
