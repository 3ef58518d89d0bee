package group

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
)

// enter starts a node more, which knows the others and waits to be added.
func (c *cluster) enter(id string) int {
	c.t.Helper()
	l, err := net.Listen("tcp", port.Address(port.For(c.t)))
	if err != nil {
		c.t.Fatal(err)
	}
	members := append([]Member{{ID: id, Address: l.Addr().String()}}, c.configs[0].Members...)
	cfg := testConfig(filepath.Join(c.t.TempDir(), id), id, members)
	c.configs, c.nodes = append(c.configs, cfg), append(c.nodes, nil)
	i := len(c.nodes) - 1
	cfg.Listener = l
	c.join(i, cfg)
	return i
}

func (c *cluster) join(i int, cfg Config) {
	c.t.Helper()
	toy, err := openToy(filepath.Join(cfg.Dir, "toy"))
	if err != nil {
		c.t.Fatal(err)
	}
	host, err := Open(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = &node{host: host, toy: toy}
	c.nodes[i].group, err = host.Join(testShard, toy)
	if err != nil {
		c.t.Fatal(err)
	}
}

// alter has whoever leads make a change, for the configuration that it has.
func (c *cluster) alter(what Alter, i int) {
	c.t.Helper()
	id, address := c.configs[i].NodeID, ""
	for _, m := range c.configs[i].Members {
		if m.ID == id {
			address = m.Address
		}
	}
	c.await("a change of members", func() bool {
		g := c.nodes[c.leader()].group
		now, err := g.Membership()
		if err != nil {
			c.t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
		defer cancel()
		return g.Alter(ctx, what, id, address, now.Index) == nil
	})
}

func TestMembersAreAddedPromotedDemotedAndRemoved(t *testing.T) {
	c := newCluster(t, 3, nil)
	last := c.propose("a")
	i := c.enter("n3")
	c.alter(AddNonvoter, i)
	c.await("the log at the new member", func() bool { return c.nodes[i].toy.AppliedIndex() >= last })
	if c.nodes[i].group.isVoter() {
		t.Fatal("a member without a vote has one")
	}
	c.alter(Promote, i)
	c.await("the vote", c.nodes[i].group.isVoter)
	leader := c.leader()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := c.nodes[leader].group.HandTo(ctx, "n3"); err != nil && c.leader() != i {
		t.Fatal(err)
	}
	c.await("its leadership", func() bool { return c.nodes[i].group.IsLeader() })
	for gone := range 2 {
		c.alter(Remove, gone)
	}
	c.kill(0)
	c.kill(1)
	c.propose("b") // with the two that are left
	now, err := c.nodes[c.leader()].group.Membership()
	if err != nil || len(now.Seats) != 2 {
		t.Fatal(now, err)
	}
	c.alter(Demote, 2)
	if seat, ok := must(c.nodes[i].group.Membership()).Seat("n2"); !ok || seat.Voter {
		t.Fatalf("%+v", seat)
	}
}

// A group that grows from one voter to three has two for a moment. Either of them may die then, and growth continues when it is back.
func TestAGroupGrowsAfterOneOfTwoVotersHasDied(t *testing.T) {
	long.Test(t, "it waits for elections")
	for victim := range 2 {
		c := newCluster(t, 1, nil)
		c.propose("one")
		second, third := c.enter("n1"), c.enter("n2")
		c.alter(AddNonvoter, second)
		c.alter(AddNonvoter, third)
		c.alter(Promote, second)
		c.propose("two")

		c.kill(victim)
		c.start(victim)
		c.alter(Promote, third)
		c.await("the third vote", c.nodes[third].group.isVoter)

		c.kill(0)
		last := c.propose("three")
		for _, i := range []int{second, third} {
			c.await("the whole log", func() bool { return c.nodes[i].toy.AppliedIndex() >= last })
			if toy := c.nodes[i].toy; toy.count("one") == 0 || toy.count("two") == 0 {
				t.Errorf("after the death of node %d, node %d lacks an acknowledged command", victim, i)
			}
		}
	}
}

// The only voter leads at once, whatever the timeout is, and again when it comes back; when
// others have come it leads by the timeouts that they go by.
func TestTheOnlyVoterLeadsAtOnceAndKeepsLeadingWhenAnotherJoins(t *testing.T) {
	const timeout = 10 * patience
	c := newCluster(t, 1, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = timeout, timeout })
	c.propose("a")
	c.kill(0)
	c.start(0)
	last := c.propose("b")
	if d := testConfig(t.TempDir(), "n0", []Member{{ID: "n0", Address: "127.0.0.1:1"}}).withDefaults(); d.HeartbeatTimeout != 3*time.Second || d.ElectionTimeout != d.HeartbeatTimeout {
		t.Errorf("alone, the timeouts are %v and %v", d.HeartbeatTimeout, d.ElectionTimeout)
	}
	i := c.enter("n1")
	c.alter(AddNonvoter, i)
	c.await("the log at the new member", func() bool { return c.nodes[i].toy.AppliedIndex() >= last })
	if c.nodes[0].group.raft.State() != raft.Leader {
		t.Fatal("the first node does not lead")
	}
	c.alter(Promote, i)
	c.await("the vote", c.nodes[i].group.isVoter)
	if c.nodes[0].group.onlyVoter() || c.nodes[i].group.onlyVoter() {
		t.Fatal("one of two is alone")
	}
	term := c.nodes[0].group.raft.CurrentTerm()
	for range 20 {
		c.propose("c")
	}
	if now := c.nodes[0].group.raft.CurrentTerm(); now != term {
		t.Errorf("leadership changed from term %d to %d", term, now)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestChangesForAnotherConfigurationAreRefused(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.nodes[c.leader()].group
	now := must(leader.Membership())
	follower := (c.leader() + 1) % 3
	for _, x := range []struct {
		what  Alter
		id    string
		index uint64
	}{
		{AddNonvoter, "new", now.Index + 1}, {AddNonvoter, "new", 0}, {Promote, "new", now.Index},
		{AddNonvoter, c.configs[follower].NodeID, now.Index}, {Promote, c.configs[follower].NodeID, now.Index},
		{Remove, c.configs[c.leader()].NodeID, now.Index}, {99, "n0", now.Index},
	} {
		if err := leader.Alter(t.Context(), x.what, x.id, "127.0.0.1:1", x.index); !errors.Is(err, ErrConfiguration) {
			t.Errorf("%+v: %v", x, err)
		}
	}
	if err := leader.HandTo(t.Context(), "new"); !errors.Is(err, ErrConfiguration) {
		t.Error(err)
	}
	if err := c.nodes[follower].group.Alter(t.Context(), Remove, "n0", "", now.Index); !errors.Is(err, ErrNotLeader) {
		t.Error(err)
	}
	if again := must(leader.Membership()); again.Index != now.Index || len(again.Seats) != 3 {
		t.Errorf("%+v", again)
	}
}

// It has members come with a snapshot and with the log, and be the same after a restart.
func TestMembershipSurvivesSnapshotsAndRestarts(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.TrailingEntries = 1 })
	i := c.enter("n3")
	c.alter(AddNonvoter, i)
	c.propose("a")
	for n := range 3 {
		c.await("a snapshot", func() bool { return c.nodes[n].group.Snapshot() == nil })
	}
	j := c.enter("n4")
	c.alter(AddNonvoter, j)
	last := c.propose("b")
	c.await("the state at the last one", func() bool { return c.nodes[j].toy.AppliedIndex() >= last })
	want := must(c.nodes[c.leader()].group.Membership())
	c.await("the members at the last one", func() bool { return must(c.nodes[j].group.Membership()).Index == want.Index })
	for n := range c.nodes {
		c.kill(n)
	}
	for n := range c.nodes {
		if cfg := c.configs[n]; n < 3 {
			c.startWith(n, cfg)
		} else {
			c.join(n, cfg)
		}
	}
	c.propose("c")
	got := must(c.nodes[c.leader()].group.Membership())
	if got.Index != want.Index || len(got.Seats) != 5 {
		t.Fatalf("%+v, wanted %+v", got, want)
	}
}

func TestARemovedNodeIsTurnedAway(t *testing.T) {
	expelled := make(chan struct{}, 3)
	c := newCluster(t, 3, func(cfg *Config) { cfg.Expelled = func() { expelled <- struct{}{} } })
	gone := (c.leader() + 1) % 3
	c.kill(gone) // so it doesn't hear of it
	c.alter(Remove, gone)
	for i, n := range c.nodes {
		if i != gone {
			n.host.Learn(nil, []string{c.configs[gone].NodeID})
		}
	}
	c.start(gone)
	// It may have learned meanwhile that it is no member, and would not dial by itself: others of its groups would.
	other := c.configs[(gone+1)%3].Members[(gone+1)%3]
	if _, err := c.nodes[gone].group.transport.DialSnapshot(raft.ServerID(other.ID), raft.ServerAddress(other.Address)); err == nil {
		t.Fatal("a removed node is let in")
	}
	<-expelled
	refused := uint64(0)
	for i, n := range c.nodes {
		if i != gone {
			refused += n.host.Refused()["the node was removed from the region"]
		}
	}
	if refused == 0 {
		t.Fatal("nobody counts it")
	}
	c.propose("x")
}

func TestDropLeavesTheVote(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.propose("a")
	gone := (c.leader() + 1) % 3
	c.alter(Remove, gone)
	n := c.nodes[gone]
	if err := n.host.Drop(testShard); err == nil {
		t.Fatal("a group that runs was dropped")
	}
	if err := n.group.Stop(); err != nil {
		t.Fatal(err)
	}
	stable := n.host.stable.Shard(testShard)
	before := must(stable.CurrentTerm())
	if err := writeRebuild(stable, rebuildCatchingUp, 1<<40); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := n.host.Drop(testShard); err != nil {
			t.Fatal(err)
		}
	}
	if after := must(stable.CurrentTerm()); after != before || before == 0 {
		t.Fatalf("term %d, before %d", after, before)
	}
	if last := must(must(n.host.logs.Shard(testShard)).LastIndex()); last != 0 {
		t.Fatalf("a log of %d entries is left", last)
	}
	c.kill(gone)
	cfg := c.configs[gone]
	cfg.Dir = filepath.Join(t.TempDir(), "elsewhere") // of the machine; the vote is kept in the host's folder
	c.join(gone, cfg)
	last := c.propose("b")
	c.alter(AddNonvoter, gone)
	c.await("the log", func() bool { return c.nodes[gone].toy.AppliedIndex() >= last })
	if c.nodes[gone].group.transport.fence.active() {
		t.Fatal("the fence of the dropped log keeps the member from voting")
	}
	c.alter(Promote, gone)
}

// Nodes ask for their groups' members many times a second.
func TestMembershipIsReadOnce(t *testing.T) {
	c := newCluster(t, 1, nil)
	g := c.nodes[c.leader()].group
	before, err := g.Membership()
	if err != nil {
		t.Fatal(err)
	}
	away := g.snapshots.Dir() + ".away"
	if err := os.Rename(g.snapshots.Dir(), away); err != nil {
		t.Fatal(err)
	}
	now, err := g.Membership()
	if err != nil || len(now.Seats) != 1 || now.Index != before.Index {
		t.Errorf("%+v, %+v: %v", before, now, err)
	}
	if err := os.Rename(away, g.snapshots.Dir()); err != nil {
		t.Fatal(err)
	}

	// One that comes with a snapshot is another.
	at := now.Index + 5
	two := configurationOf([]Seat{{Member{"n0", "a"}, true}, {Member{"n1", "b"}, true}})
	sink, err := g.snapshots.Create(raft.SnapshotVersionMax, at, 9, two, at, nil)
	if err != nil {
		t.Fatal(err)
	}
	state := filepath.Join(t.TempDir(), "state")
	if err := errors.Join(os.Mkdir(state, 0o755), snapshot.NewCheckpoint(vfs.Default, state, 1).Persist(sink), sink.Close()); err != nil {
		t.Fatal(err)
	}
	if now, err = g.Membership(); err != nil || len(now.Seats) != 2 || now.Index != at {
		t.Errorf("behind a snapshot: %+v, %v", now, err)
	}
}
