package router_test

import (
	"errors"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// watchedShard is not shard 0, whose followers are always hurried.
const watchedShard = 1

// leaderAndFollower opens two replicas of a shard. Both vote, so no entry is committed before it is sent, and Raft itself
// never repeats the commit index.
func leaderAndFollower(t *testing.T) (leader, follower *replica.Replica) {
	var listeners []net.Listener
	var members []group.Member
	for _, id := range []string{"m", "n"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners, members = append(listeners, l), append(members, group.Member{ID: id, Address: l.Addr().String()})
	}
	var replicas []*replica.Replica
	var last *group.Group
	for i, m := range members {
		dir, fatal := t.TempDir(), func(err error) { t.Errorf("fatal: %v", err) }
		host, err := group.Open(group.Config{
			Dir: filepath.Join(dir, "raft"), Deployment: "d", Region: "a", NodeID: m.ID, Listener: listeners[i], Members: members,
			CommitTimeout: time.Hour, Fatal: fatal,
		})
		if err != nil {
			t.Fatal(err)
		}
		r, err := replica.Open(replica.Options{
			Shard: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shard: watchedShard, Shards: 2},
			Dir:   filepath.Join(dir, "shard"), Host: host, Fatal: fatal,
			Found: []group.Seat{{Member: members[0], Voter: true}, {Member: members[1], Voter: true}},
		})
		if err != nil {
			t.Fatal(errors.Join(err, host.Close()))
		}
		t.Cleanup(func() {
			if err := errors.Join(r.Close(), host.Close()); err != nil {
				t.Error(err)
			}
		})
		replicas, last = append(replicas, r), host.Group(watchedShard)
	}
	last.Campaign() // sooner than Raft would
	peertest.Await(t, "a leader", func() bool { return slices.ContainsFunc(replicas, (*replica.Replica).IsLeader) })
	if replicas[1].IsLeader() {
		slices.Reverse(replicas)
	}
	return replicas[0], replicas[1]
}

// Without a watch, a follower never learns sooner than after half a second that an Advance is committed. A busy machine can only
// delay that, so the test repeats each step until it succeeds.
func TestAWatchHurriesAShardsFollowers(t *testing.T) {
	const unhurried = 500 * time.Millisecond
	leader, follower := leaderAndFollower(t)
	local := router.NewLocal(2)
	local.Set(watchedShard, leader)
	r := router.New(router.Options{Local: local})
	step := peertest.NewJob(t, 1, peertest.File()).Step(peertest.Source("a", 0), "x", 0, 1, "k")
	step.Deltas = nil
	advance := func() time.Duration {
		began := time.Now()
		if _, err := leader.Propose(t.Context(), step); err != nil {
			t.Fatal(err)
		}
		peertest.Await(t, "the follower", func() bool { return follower.State().Index >= leader.State().Index })
		return time.Since(began)
	}
	advance() // the follower has caught up
	peertest.Await(t, "an unhurried Advance", func() bool { return advance() >= unhurried })
	peertest.Await(t, "a hurried Advance", func() bool {
		r.DemandHere(t.Context(), flush.Demand{Watch: true, Shard: watchedShard})
		return advance() < unhurried
	})
}
