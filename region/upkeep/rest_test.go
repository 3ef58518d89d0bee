package upkeep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/shard"
)

// restingReplica has what rest needs.
type restingReplica struct {
	peer.Replica
	changed chan struct{}
}

func (r *restingReplica) Config() *shard.Config    { return new(shard.Config) }
func (r *restingReplica) Changed() <-chan struct{} { return r.changed }

func TestAShardAtRestIsLookedAtSeldomUntilItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		replica := &restingReplica{changed: make(chan struct{})}
		r := newRest(Options{Replica: replica, Peers: peer.New(peer.Options{Replica: replica}), Every: 200 * time.Millisecond, UnreachableAfter: 3 * time.Second})
		round := func() time.Duration {
			began := time.Now()
			r.look(began)
			r.pause(context.Background(), false)
			return time.Since(began)
		}
		for range 20 {
			round()
		}
		if pause := round(); pause != time.Second {
			t.Errorf("at rest, rounds are %v apart", pause)
		}
		changed := replica.changed
		time.AfterFunc(400*time.Millisecond, func() { close(changed) })
		if pause := round(); pause != 400*time.Millisecond {
			t.Errorf("a change after 400 ms is seen after %v", pause)
		}
		replica.changed = make(chan struct{})
		if pause := round(); pause != 200*time.Millisecond {
			t.Errorf("after a change, rounds are %v apart", pause)
		}
	})
}
