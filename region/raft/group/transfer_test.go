package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Commands that come while leadership is handed over are taken, or their proposers are told at once who leads: nobody has to ask
// around.
func TestCommandsDuringATransferAreTakenOrToldTheNewLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	nowhere := 0
	for round := range 5 {
		old := c.nodes[c.leader()].group
		var proposing sync.WaitGroup
		errs := make([]error, 8)
		moved := make(chan struct{})
		for i := range errs {
			proposing.Go(func() {
				for n := 0; errs[i] == nil; n++ {
					_, _, errs[i] = old.Propose(ctx, fmt.Append(nil, round, i, n))
				}
			})
		}
		go func() { defer close(moved); old.StepDown() }()
		proposing.Wait()
		<-moved
		for _, err := range errs {
			var elsewhere *NotLeaderError
			switch {
			case errors.Is(err, ErrIndefinite): // it was in progress
			case !errors.As(err, &elsewhere) || elsewhere.Leader.ID == "":
				nowhere++
				t.Logf("round %d: %v", round, err)
			}
		}
	}
	if nowhere > 10 { // an election may take longer than anybody waits
		t.Errorf("%d of 40 proposers were not told who leads", nowhere)
	}
}

// oneEntryAhead is a leader as if it had one more entry, which is still on its way to the followers.
type oneEntryAhead struct{ raftView }

func (v oneEntryAhead) LastIndex() uint64 { return v.raftView.LastIndex() + 1 }

// A follower that lacks the end of the log is not made to campaign: nobody would elect it, and nobody would lead meanwhile.
func TestLeadershipGoesOnlyToAMemberWithTheWholeLog(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.nodes[c.leader()].group
	c.propose("x")
	leader.transport.Attach(oneEntryAhead{raftView{leader}})
	up, down := leader.transferees()
	transferee := append(up, down...)[0]
	term := leader.raft.CurrentTerm()
	err := leader.raft.LeadershipTransferToServer(raft.ServerID(transferee.ID), raft.ServerAddress(transferee.Address)).Error()
	if err == nil || leader.raft.CurrentTerm() != term {
		t.Errorf("leadership went to one that is behind: %v, term %d and then %d", err, term, leader.raft.CurrentTerm())
	}
	leader.transport.Attach(raftView{leader})
	c.await("leadership to go to one that is not", func() bool {
		leader.StepDown()
		return !leader.IsLeader()
	})
}

// A candidate is no transferee: Raft would have it say yes and go on as it was, and the old leader would wait for it in vain.
func TestACandidateRefusesATransferOfLeadership(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	last := c.nodes[(leader+1)%3].group
	c.kill((leader + 2) % 3)
	c.kill(leader)
	c.await("one that is left alone to ask for votes", func() bool { return last.raft.State() == raft.Candidate })
	self, address := raft.ServerID(last.host.cfg.NodeID), last.transport.LocalAddr()
	args := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: []byte(address)}}
	if err := last.transport.Campaign(self, address, args); err == nil || !strings.Contains(err.Error(), errNoFollower.Error()) {
		t.Errorf("a candidate that is to campaign says %v", err)
	}
}

// Leadership goes to a member that has all of the log, where one does soon.
func TestATransfereeThatHasCaughtUpComesFirst(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.nodes[c.leader()].group
	c.propose("x")
	var up []Member
	c.await("both others to be up", func() bool { up, _ = leader.transferees(); return len(up) == 2 })
	behind := Member{ID: "nobody"}
	c.await("one to have all of the log", func() bool {
		got := leader.caughtUpFirst([]Member{behind, up[1]}, up[:1])
		return slices.Equal(got, []Member{up[1], behind, up[0]})
	})
}

// leaderless returns a cluster of which one node is left, which knows of no leader.
func leaderless(t *testing.T, adjust func(*Config)) (*cluster, *Group) {
	c := newCluster(t, 3, adjust)
	leader := c.leader()
	last := c.nodes[(leader+1)%3].group
	c.kill((leader + 2) % 3)
	c.kill(leader)
	c.await("that nobody leads", func() bool { return last.Leader().ID == "" })
	return c, last
}

// Where nobody leads for long, a call ends anyway, and says so.
func TestACallWithoutALeaderEnds(t *testing.T) {
	_, last := leaderless(t, nil)
	_, _, err := last.Propose(context.Background(), []byte("x"))
	if !errors.Is(err, ErrNotLeader) || errors.Is(err, ErrIndefinite) {
		t.Errorf("without a leader: %v", err)
	}
}

func TestACallWithoutALeaderWaitsForOne(t *testing.T) {
	c, last := leaderless(t, func(cfg *Config) { cfg.LeaderWait, cfg.ProposeTimeout = patience, patience })
	ended := make(chan error)
	go func() {
		_, _, err := last.Propose(context.Background(), []byte("x"))
		ended <- err
	}()
	for i, n := range c.nodes {
		if n == nil {
			c.start(i)
		}
	}
	if err := <-ended; leaderUndecided(err) {
		t.Errorf("it has ended before there was a leader: %v", err)
	}
}

// BenchmarkHandOver hands leadership on while others write, and measures how long the group takes no command, for one who goes where
// it is sent.
func BenchmarkHandOver(b *testing.B) {
	c := newCluster(b, 3, nil)
	c.leader()
	ctx, stop := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	for i := range 8 {
		writing.Go(func() {
			for n := i; ctx.Err() == nil; n++ {
				_, _, _ = c.nodes[n%3].group.Propose(ctx, make([]byte, 16<<10)) // it is the load that counts
			}
		})
	}
	defer writing.Wait()
	defer stop()
	var took []float64
	for b.Loop() {
		leader := c.nodes[c.leader()].group
		c.propose("before")
		start := time.Now()
		go leader.StepDown()
		for at := leader; at == leader; {
			_, _, err := at.Propose(context.Background(), []byte("after"))
			var elsewhere *NotLeaderError
			for errors.As(err, &elsewhere) {
				for _, n := range c.nodes {
					if n.host.cfg.NodeID == elsewhere.Leader.ID {
						at = n.group
					}
				}
				_, _, err = at.Propose(context.Background(), []byte("after"))
			}
		}
		took = append(took, float64(time.Since(start).Microseconds())/1000)
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2], "p50-ms")
	b.ReportMetric(took[len(took)*9/10], "p90-ms")
	b.ReportMetric(took[len(took)-1], "max-ms")
}
