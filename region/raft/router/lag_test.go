package router_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// Two followers get no heartbeats any more. One is applying a command, so it may be holding them up itself. The other is cut off.
func TestProbesReplaceHeartbeatsOnlyForAReplicaThatIsBehind(t *testing.T) {
	t.Parallel()
	leader, behind := leaderAndFollower(t)
	otherLeader, cutOff := leaderAndFollower(t)
	var held atomic.Bool
	behind.Observe(func(shard.Change) {
		held.Store(true)
		<-t.Context().Done()
	})
	job := peertest.NewJob(t, 1, peertest.File())
	for _, r := range []*replica.Replica{leader, otherLeader} {
		for _, c := range []shard.Command{job.Add, job.Sources("a", 1), job.Step(peertest.Source("a", 0), "x", 0, 1, "k")} {
			if _, err := r.Propose(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
	}
	peertest.Await(t, "the followers to get the commands", func() bool {
		return held.Load() && cutOff.State().Index >= otherLeader.State().Index
	})
	for _, r := range []*replica.Replica{leader, otherLeader} {
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	peertest.Await(t, "the heartbeats to be overdue", func() bool {
		return min(behind.Status().Staleness, cutOff.Status().Staleness) > time.Second
	})
	for name, c := range map[string]struct {
		waiting *replica.Replica
		probed  string
		waits   bool
	}{
		"the leader is alive":                 {behind, "m", true},
		"the leader is frozen":                {behind, "", false},
		"the replica that is read is cut off": {cutOff, "m", false},
	} {
		r := router.New(router.Options{Local: router.NewLocal(2), ProbedLeader: func(keyspace.ShardID) string { return c.probed }})
		if waits := r.WatchLag(c.waiting, []*replica.Replica{behind})(); waits != c.waits {
			t.Errorf("%s: the read waits: %v", name, waits)
		}
	}
}
