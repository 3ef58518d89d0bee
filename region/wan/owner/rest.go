package owner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
)

// renewal is the latest Ask that this member has granted to another one, or the latest Grant that it has got from it.
type renewal struct {
	from    crdt.RegionID
	message election.Message
	at      time.Duration    // when the message arrived
	pending bool             // no step has taken it yet
	grant   election.Message // the answer to an Ask
}

// rest is the state of a leading whose goroutine sleeps, while the node's Renewer sends and takes its lease messages.
type rest struct {
	sync.Mutex
	resting  bool
	ticked   time.Duration // the stamp of the last tick
	renewals []renewal
	asks     []outgoing // what each tick sends; never changed in place
	state    election.State
	last     time.Duration // as leading.last
}

// noteStep keeps track of the lease messages since the last step that did anything else.
func (l *leading) noteStep(e election.Event, out election.Effects) {
	quiet := len(out.Commands) == 0 && len(out.Notes) == 0
	switch e := e.(type) {
	case election.Tick:
		if quiet && !slices.ContainsFunc(out.Messages, func(m election.Message) bool { return m.Kind != election.Ask }) {
			l.asked = out.Messages
			return
		}
	case election.Receive:
		r := renewal{from: l.regionOf(e.Message.From), message: e.Message, at: l.last}
		granted := r.message.Kind == election.Ask && len(out.Proved) == 1
		received := r.message.Kind == election.Grant && r.message.OK && l.state.Phase() == election.Owning
		if quiet && len(out.Messages) == 0 && r.from != "" && (granted || received) {
			if granted {
				r.grant = out.Proved[0]
			}
			l.renewals = slices.DeleteFunc(l.renewals, func(old renewal) bool { return old.message.From == r.message.From })
			l.renewals = append(l.renewals, r)
			return
		}
	}
	l.asked, l.renewals, l.stirred = nil, nil, true
}

// patience is how old a resting shard's latest renewal may be. After that its own ticks decide what the silence means.
func (l *leading) patience() time.Duration { return l.o.Settings.ClaimAfter / 2 }

// mayRest reports whether the Renewer can stand in for this goroutine, after a tick that only asked for leases.
func (l *leading) mayRest(now time.Duration) bool {
	busy := l.stirred || l.flipping != nil || len(l.waiting) > 0 || l.inHandover() || l.weighedFor != l.revision+1
	if busy || l.hasWrites() || !l.state.Rests() || slices.ContainsFunc(l.renewals, func(r renewal) bool { return now-r.at >= l.patience() }) {
		return false
	}
	if l.state.Phase() != election.Owning {
		return len(l.renewals) == 1
	}
	for _, ask := range l.asked {
		if !slices.ContainsFunc(l.renewals, func(r renewal) bool { return r.message.From == ask.To }) {
			return false
		}
	}
	return true
}

// sleep leaves the leases to the Renewer until something else happens. It returns the stamp of the last tick.
func (l *leading) sleep(ctx context.Context, ticked time.Duration) time.Duration {
	asks := make([]outgoing, len(l.asked))
	for i, m := range l.asked {
		asks[i] = outgoing{l.regionOf(m.To), m}
	}
	r := &l.rest
	r.Lock()
	r.resting, r.ticked, r.asks, r.renewals, r.state, r.last = true, ticked, asks, l.renewals, l.state, l.last
	r.Unlock()
	l.o.Renewer.add(l)

	select {
	case <-ctx.Done():
	case <-l.wake:
	}

	l.o.Renewer.remove(l)
	r.Lock()
	defer r.Unlock()
	l.catchUp()
	r.resting, l.state, l.last = false, r.state, r.last
	for i := range r.renewals {
		l.heard[r.renewals[i].message.From] = r.renewals[i].at
	}
	return r.ticked
}

// catchUp takes the steps for the renewals that have arrived during the rest. Their answers were sent already. l.rest must be locked.
func (l *leading) catchUp() {
	r := &l.rest
	for i := range r.renewals {
		if x := &r.renewals[i]; x.pending {
			x.pending, r.last = false, max(r.last, x.at)
			state, _ := r.state.Step(election.Receive{Message: x.message}, r.last)
			r.state = state
			l.shown.Store(&state)
		}
	}
}

// latest returns the state whose commands are all applied, with the latest leases.
func (l *leading) latest() *election.State {
	l.rest.Lock()
	defer l.rest.Unlock()
	if l.rest.resting {
		l.catchUp()
	}
	return l.shown.Load()
}

// takeRenewal takes a message without waking the goroutine, if the shard rests and the message repeats its sender's last one.
func (l *leading) takeRenewal(from crdt.RegionID, m *election.Message, now time.Duration) bool {
	r := &l.rest
	r.Lock()
	defer r.Unlock()
	if !r.resting {
		return false
	}
	for i := range r.renewals {
		x := &r.renewals[i]
		if x.from != from || !m.Repeats(&x.message) {
			continue
		}
		x.message.Stamp, x.at, x.pending = m.Stamp, max(x.at, now), true
		if m.Kind == election.Ask {
			x.grant.Stamp = m.Stamp
			l.o.Renewer.grant(l, outgoing{from, x.grant})
		}
		return true
	}
	return false
}

// restingTick returns the Asks of a tick. It wakes the goroutine instead if a renewal is overdue, or the state is outdated.
func (l *leading) restingTick(now, stamp time.Duration) []outgoing {
	r := &l.rest
	r.Lock()
	defer r.Unlock()
	if !r.resting || stamp <= r.ticked {
		return nil
	}
	if l.isOutdated() {
		l.signal()
		return nil
	}
	for i := range r.renewals {
		if now-r.renewals[i].at >= l.patience() {
			l.signal()
			return nil
		}
	}
	r.ticked = stamp
	return r.asks
}
