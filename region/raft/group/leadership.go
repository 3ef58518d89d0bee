package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// Leadership reports whether this node leads a group. Term is at or above the term at which that began, and below any later
// leader's.
type Leadership struct {
	Leader bool
	Term   uint64
}

// leaderships tells subscribers of changes. Raft must never wait for them, so each gets the latest state, in order, and may miss some
// in between. Between two terms of leading it always sees the end of the first.
type leaderships struct {
	changed chan struct{} // has a value while a subscriber may lag behind

	mu struct {
		sync.Mutex
		now         Leadership
		subscribers []*subscriber
		known       clock.Signal // when another leader is known, or none any more
	}
}

type subscriber struct {
	call func(Leadership)
	told Leadership // of the goroutine that calls
}

func newLeaderships() *leaderships {
	return &leaderships{changed: make(chan struct{}, 1)}
}

// OnLeader calls call with whether this node leads: promptly if it leads now, and at each change. One goroutine of the
// group makes all calls, one after another, until Stop returns, and each call holds it up. If the node led, the last call
// says that it no longer does. A new leader's machine may not have applied everything that earlier leaders acknowledged:
// call Linearizable before acting on its state.
func (g *Group) OnLeader(call func(Leadership)) {
	l := g.leaderships
	l.mu.Lock()
	l.mu.subscribers = append(l.mu.subscribers, &subscriber{call: call})
	l.mu.Unlock()
	l.signal()
}

func (l *leaderships) signal() {
	clock.Wake(l.changed)
}

func (l *leaderships) set(now Leadership) {
	l.mu.Lock()
	l.mu.now = now
	l.mu.Unlock()
	l.signal()
}

// known returns a channel that is closed when the known leader changes or becomes unknown.
func (l *leaderships) known() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.known.Next()
}

// learned closes what known returned.
func (l *leaderships) learned() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.known.Send()
}

// tell brings all subscribers up to date.
func (l *leaderships) tell() {
	l.mu.Lock()
	now, subscribers := l.mu.now, l.mu.subscribers
	l.mu.Unlock()
	for _, s := range subscribers {
		if s.told.Leader && (!now.Leader || now.Term != s.told.Term) {
			s.told.Leader = false
			s.call(s.told)
		}
		if now.Leader && s.told != now {
			s.told = now
			s.call(now)
		}
	}
}

// watchLeader follows Raft's leadership notifications until the group stops. While the disk stalls, it reports that this
// node does not lead.
func (g *Group) watchLeader(notify <-chan bool, known <-chan raft.Observation) {
	var now Leadership // by Raft's word
	for {
		leader, _ := g.raft.LeaderWithID()
		g.uptime.see(leader != "", time.Now())
		stalled, changed := g.host.watchdog.Stall()
		if stalled {
			g.leaderships.set(Leadership{Term: now.Term})
		} else {
			g.leaderships.set(now)
		}
		select {
		case leads := <-notify:
			now = Leadership{Leader: leads, Term: g.raft.CurrentTerm()}
		case <-known:
			g.leaderships.learned()
		case <-changed:
		case <-g.stopped:
			g.leaderships.set(Leadership{})
			return
		}
	}
}

// tellLeader calls the subscribers until the group has stopped.
func (g *Group) tellLeader() {
	for {
		select {
		case <-g.leaderships.changed:
			g.leaderships.tell()
		case <-g.watched:
			g.leaderships.tell()
			return
		}
	}
}

// Leader returns the member that leads the group as far as this node knows, or the zero Member. While the disk stalls that
// is the one to whom leadership was handed.
func (g *Group) Leader() Member {
	if m := g.leader(); m.ID != "" {
		return g.host.member(m.ID, m.Address)
	}
	return Member{}
}

// leader is Leader with the address that Raft has, which may be outdated.
func (g *Group) leader() Member {
	if g.raft.State() == raft.Leader && g.host.Stalled() {
		if transferee := g.transferee.Load(); transferee != nil {
			return *transferee
		}
		return Member{}
	}
	address, id := g.raft.LeaderWithID()
	return Member{ID: string(id), Address: string(address)}
}

// Term returns the term that this node is at.
func (g *Group) Term() uint64 { return g.raft.CurrentTerm() }

// IsLeader reports whether this node believes that it leads. It may be wrong for as long as its lease: only Linearizable
// and Propose verify it. While the disk stalls it does not lead.
func (g *Group) IsLeader() bool { return g.raft.State() == raft.Leader && !g.host.Stalled() }
