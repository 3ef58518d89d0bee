package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/long"
)

// TestDeposedLeaderDoesNotRead cuts a leader off whose lease is long: the others elect another one and write, while it still
// takes itself for the leader. It must not answer.
func TestDeposedLeaderDoesNotRead(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	const lease = 4 * time.Second
	c := newCluster(t, 3, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = lease, lease })
	c.nodes[0].group.Campaign()
	index := c.propose("before")
	old := c.leader()
	deposed := c.nodes[old].group
	// The others come back under addresses that it doesn't know, and know none of its.
	members := append([]Member(nil), c.configs[old].Members...)
	for i := range members {
		members[i].Address = "127.0.0.1:1"
	}
	configs, listeners := testConfigs(t, 3, nil)
	for i := range c.nodes {
		if i != old {
			c.awaitApplied(c.nodes[i].group, index)
			c.kill(i)
			members[i].Address = configs[i].Members[i].Address
		}
	}
	listeners[old].Close()
	for i := range c.nodes {
		if i == old {
			continue
		}
		cfg := c.configs[i]
		cfg.Members, cfg.Listener = members, listeners[i]
		cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout, cfg.ElectionTimeout = 300*time.Millisecond, 300*time.Millisecond, 300*time.Millisecond
		c.startWith(i, cfg)
	}
	after := func() bool {
		for i, n := range c.nodes {
			if i == old || !n.group.IsLeader() {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_, _, err := n.group.Propose(ctx, []byte("after"))
			cancel()
			return err == nil
		}
		return false
	}
	c.await("the others to write", after)
	if !deposed.IsLeader() {
		t.Skip("the deposed leader's lease ran out before the others had written")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if at, err := deposed.Linearizable(ctx); err == nil {
		t.Fatalf("a deposed leader reads at %d, with %d of what was written since", at, c.nodes[old].toy.count("after"))
	} else if !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrNotLeader) {
		t.Fatal(err)
	}
}

// A replica that is asked for a state at an index has it when it says so.
func TestAFollowerReadWaitsUntilItsIndexIsApplied(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, nil)
	c.propose("first")
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for i := range 50 {
		command := fmt.Sprint("c", i)
		index := c.propose(command)
		for _, n := range c.nodes {
			if err := n.group.WaitApplied(ctx, index); err != nil {
				t.Fatal(err)
			}
			if n.toy.count(command) == 0 {
				t.Fatalf("a replica that was to have %q at %d does not", command, index)
			}
		}
	}
}

// Who asks again for what a node has yet to apply is told what came since, and all of it where the log has changed.
func TestUnappliedReadsEachEntryOnceUnlessTheLogHasChanged(t *testing.T) {
	c := newCluster(t, 3, nil)
	behind := (c.leader() + 1) % len(c.nodes)
	held := c.restartSlow(behind)
	c.leader()
	held.holding.Lock()
	defer held.holding.Unlock()
	g := c.nodes[behind].group
	var seen Seen
	read := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			index := c.propose(command)
			c.await("the follower to have it in its log", func() bool { last, _ := g.log.LastIndex(); return last >= index })
		}
		var got []string
		seen = g.Unapplied(seen, func(_ uint64, command []byte) { got = append(got, string(command)) })
		if !slices.Equal(got, commands) {
			t.Errorf("it read %q, not %q", got, commands)
		}
	}
	read("a", "b")
	read()
	read("c")
	seen.term++ // as if another leader's entry stood there
	var again int
	g.Unapplied(seen, func(uint64, []byte) { again++ })
	if again != 3 {
		t.Errorf("%d commands of 3 are read after the log has changed", again)
	}
}

// One member after the other is killed and comes back, the leader among them. Whoever answers a read has every command that was acknowledged before
// it: by asking the others, and by the word of a member that has just come back.
func TestReadsSeeAllAcknowledgedCommandsAfterRestarts(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, nil)
	for round := range 9 {
		command := fmt.Sprintf("%d.", round)
		c.propose(command)
		if round%2 == 0 { // with the leader gone
			c.kill(c.leader())
		} else {
			c.kill(round % 3)
		}
		back := slices.Index(c.nodes, nil)
		c.start(back)
		proven := 0
		c.await("reads", func() bool {
			for i, n := range c.nodes {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				w := TermProof{}
				if i != back {
					w = c.nodes[back].group.TermProof()
				}
				_, err := n.group.LinearizableFor(ctx, w)
				cancel()
				if err != nil {
					continue
				}
				if n.toy.count(command) == 0 {
					t.Fatalf("round %d: node %d answers without %q; the term proof says %+v", round, i, command, w)
				}
				if w.Term > 0 || i == back {
					proven++
				}
			}
			return proven > 3
		})
	}
}

func TestAQueryLeavesALeaderThatIsReplacedWhileItsMachineHangs(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, func(cfg *Config) { cfg.ProposeTimeout = patience })
	m := c.restartSlow(0)
	g := c.nodes[0].group
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c.propose("first")
	c.await("node 0 to lead", func() bool {
		if lead := c.leader(); lead != 0 {
			_ = c.nodes[lead].group.HandTo(ctx, c.configs[0].NodeID) // it is repeated
		}
		_, err := g.Linearizable(ctx)
		return err == nil
	})
	m.holding.Lock()
	defer m.holding.Unlock()
	c.await("a command to be committed", func() bool {
		soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		for _, n := range c.nodes {
			if n.group.IsLeader() { // c.leader would wait for the machine
				_, _, _ = n.group.Propose(soon, []byte("held")) // its result is held up too
			}
		}
		commit, _ := g.Indexes()
		return g.Applying(commit)
	})
	commit, _ := g.Indexes()
	ended := make(chan error, 2)
	go func() { ended <- g.waitAppliedAsLeader(ctx, commit) }()
	forgetBarrier(g)
	go func() {
		_, err := g.LinearizableFor(ctx, TermProof{})
		ended <- err
	}()
	c.await("the barrier to be committed", func() bool {
		for index := commit + 1; index <= g.raft.CommitIndex(); index++ { // a repeated proposal may come before it
			if entry := new(raft.Log); g.log.GetLog(index, entry) == nil && entry.Type == raft.LogBarrier {
				return true
			}
		}
		return len(ended) > 0
	})
	c.await("the queries to end", func() bool {
		_ = g.HandTo(ctx, c.configs[1].NodeID) // it fails once another node leads
		return len(ended) == cap(ended)
	})
	for range cap(ended) {
		if err := <-ended; !errors.Is(err, ErrNotLeader) {
			t.Errorf("a query ends with %v", err)
		}
	}
}

// forgetBarrier makes the next read issue a barrier, as the first one of a term does.
func forgetBarrier(g *Group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.barrier = 0
}

func TestABarrierThatFindsRaftsQueueFullDoesNotFailTheNextRound(t *testing.T) {
	const timeout = 200 * time.Millisecond
	c := newCluster(t, 1, func(cfg *Config) { cfg.ProposeTimeout = timeout })
	m := c.restartSlow(0)
	g := c.nodes[0].group
	c.await("a leader", g.IsLeader)
	m.holding.Lock()
	release := sync.OnceFunc(m.holding.Unlock)
	defer release()
	c.await("a command to be committed", func() bool {
		_, _, _ = g.Propose(t.Context(), []byte("held")) // it times out
		return g.Applying(g.raft.CommitIndex())
	})
	for full := new(atomic.Bool); !full.Load(); {
		queued := g.raft.Barrier(timeout)
		go func() { full.CompareAndSwap(false, errors.Is(queued.Error(), raft.ErrEnqueueTimeout)) }()
	}
	for round := range 2 {
		if _, err := g.readRound(); err == nil || round > 0 && errors.Is(err, raft.ErrEnqueueTimeout) {
			t.Errorf("round %d ends with %v", round, err)
		}
	}
	release()
	c.leader()
}
