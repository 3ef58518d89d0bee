package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
)

// Seat is a member's place in a group.
type Seat struct {
	Member
	Voter bool // it votes and counts for majorities; else it only gets the log
}

// Membership is a group's configuration.
type Membership struct {
	Index uint64 // of the log entry that made it
	Seats []Seat
}

// Seat returns a member's seat.
func (m Membership) Seat(id string) (Seat, bool) {
	return lists.Find(m.Seats, func(s Seat) bool { return s.ID == id })
}

// Alter is one change of a group's configuration.
type Alter uint8

// The changes of a configuration.
const (
	AddNonvoter Alter = iota + 1 // adds a member without a vote
	Promote                      // a member without a vote gets one
	Demote                       // a voter becomes a member without a vote
	Remove                       // a member less
)

// ErrConfiguration says that a change was made for another configuration than the group has, or makes no sense for it.
// Nothing was changed.
var ErrConfiguration = errors.New("the Raft membership change was rejected")

// configurations remembers the last configuration that was applied.
type configurations struct {
	mu     sync.Mutex
	now    Membership
	looked atomic.Uint64 // one more than the count of snapshots was when the newest snapshot was last read; 0 before that
}

func (c *configurations) set(index uint64, to raft.Configuration) {
	m := Membership{Index: index}
	for _, s := range to.Servers {
		m.Seats = append(m.Seats, Seat{Member{string(s.ID), string(s.Address)}, s.Suffrage == raft.Voter})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if index > c.now.Index {
		c.now = m
	}
}

func (c *configurations) get() Membership {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// StoreConfiguration takes a configuration that was committed.
func (f *fsm) StoreConfiguration(index uint64, to raft.Configuration) {
	f.configurations.set(index, to)
}

var _ raft.ConfigurationStore = (*fsm)(nil)

// Membership returns the group's last configuration that this node knows to be committed; the zero Membership where it
// knows of none. Only after Linearizable is it sure to be the current one.
func (g *Group) Membership() (Membership, error) {
	c, made := &g.fsm.configurations, g.snapshots.Count()+1
	if c.looked.Load() != made { // read the folder as rarely as possible: this is called often
		newest, ok, err := g.snapshots.Newest()
		if err != nil {
			return Membership{}, err
		}
		if ok { // one that came, or was left, with a snapshot is not applied
			c.set(newest.Raft.ConfigurationIndex, newest.Raft.Configuration)
		}
		c.looked.Store(made)
	}
	return c.get(), nil
}

// Alter makes one change to the configuration at index, which must be the current one, and returns when it is committed.
// address is used only by AddNonvoter. It takes no longer than ctx and Config.ProposeTimeout allow. Errors are
// ErrConfiguration, *NotLeaderError, ErrUnavailable and ErrStopped; if it is also ErrIndefinite, the change may yet be
// made.
func (g *Group) Alter(ctx context.Context, what Alter, id, address string, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, g.host.cfg.ProposeTimeout)
	defer cancel()
	if !g.IsLeader() {
		return &NotLeaderError{Leader: g.Leader()}
	}
	now, err := g.Membership()
	if err != nil {
		return err
	}
	if err := now.allows(what, id, index); err != nil {
		return fmt.Errorf("shard %d: %w", g.shard, err)
	}
	if what == Remove && id == g.host.cfg.NodeID {
		return fmt.Errorf("shard %d: %w: the leader can't remove itself: transfer leadership to another node first", g.shard, ErrConfiguration)
	}
	if seat, ok := now.Seat(id); ok {
		address = seat.Address
	}
	deadline, _ := ctx.Deadline()
	timeout := max(time.Until(deadline), time.Millisecond)
	if moved, ok := g.movedFrom(now, address); ok && what == AddNonvoter {
		// Raft refuses an address twice. For a member, AddNonvoter changes only the address.
		err := g.await(ctx, func() raft.Future {
			return g.raft.AddNonvoter(raft.ServerID(moved.ID), raft.ServerAddress(moved.Address), index, timeout)
		})
		return cmp.Or(g.proposeError(err), fmt.Errorf("shard %d: %w: address %s was still registered to node %s, which has moved to another address. The registration is now corrected: try again", g.shard, ErrConfiguration, address, moved.ID))
	}
	server, at := raft.ServerID(id), raft.ServerAddress(address)
	err = g.await(ctx, func() raft.Future {
		switch what {
		case AddNonvoter:
			return g.raft.AddNonvoter(server, at, index, timeout)
		case Promote:
			return g.raft.AddVoter(server, at, index, timeout)
		case Demote:
			return g.raft.DemoteVoter(server, index, timeout)
		default:
			return g.raft.RemoveServer(server, index, timeout)
		}
	})
	return g.proposeError(err)
}

// movedFrom returns the member that a configuration still has at an address which it has left, with its present address.
func (g *Group) movedFrom(m Membership, address string) (Member, bool) {
	for _, s := range m.Seats {
		if now := g.host.member(s.ID, s.Address); s.Address == address && now.Address != address {
			return now, true
		}
	}
	return Member{}, false
}

// allows refuses a change that is for another configuration, or changes nothing.
func (m Membership) allows(what Alter, id string, index uint64) error {
	seat, ok := m.Seat(id)
	switch {
	case index == 0 || index != m.Index:
		return fmt.Errorf("%w: the change expects the Raft configuration at index %d, but the current one is at index %d. Nothing was changed: try again", ErrConfiguration, index, m.Index)
	case what == AddNonvoter && ok, what != AddNonvoter && !ok,
		what == Promote && seat.Voter, what == Demote && !seat.Voter, what < AddNonvoter || what > Remove:
		return fmt.Errorf("%w: change %d of %s", ErrConfiguration, what, id)
	}
	return nil
}

// HandTo hands leadership to one voter. It returns when that is done or has failed, within a few election timeouts.
func (g *Group) HandTo(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, 4*g.host.cfg.ElectionTimeout)
	defer cancel()
	if !g.IsLeader() {
		return &NotLeaderError{Leader: g.Leader()}
	}
	now, err := g.Membership()
	if err != nil {
		return err
	}
	seat, _ := now.Seat(id)
	if !seat.Voter {
		return fmt.Errorf("shard %d: %w: node %s is not a voter, so it can't become the leader", g.shard, ErrConfiguration, id)
	}
	g.caughtUpFirst([]Member{{ID: id}}, nil)
	return g.readError(g.await(ctx, func() raft.Future {
		return g.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(seat.Address))
	}))
}

// voters lists the group's voters as its Raft sees them, committed or not.
func (g *Group) voters() []Member {
	var out []Member
	for _, s := range g.servers() {
		if s.Suffrage == raft.Voter {
			out = append(out, g.host.member(string(s.ID), string(s.Address)))
		}
	}
	return out
}

// Voters returns the ids of the group's voters as this node knows them.
func (g *Group) Voters() []string {
	return lists.Map(g.voters(), func(m Member) string { return m.ID })
}

// isVoter reports whether this node is one of the voters.
func (g *Group) isVoter() bool { return g.logEnd().isVoter }
