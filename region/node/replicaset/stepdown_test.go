package replicaset

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
)

// slowShard takes until release is closed to be handed over.
type slowShard struct {
	id      keyspace.ShardID
	begun   chan keyspace.ShardID
	release chan struct{}
}

func (s slowShard) Shard() keyspace.ShardID { return s.id }

func (s slowShard) StepDown() {
	s.begun <- s.id
	<-s.release
}

// Neither shards that are handed over slowly nor a part of the node that does not end keep the others here, shard 0 among them.
func TestASlowHandoverOrAHungPartHoldsUpNoOtherHandover(t *testing.T) {
	t.Parallel()
	begun, release := make(chan keyspace.ShardID), make(chan struct{})
	var all []slowShard
	for id := range keyspace.ShardID(2 * transfersAtOnce) {
		all = append(all, slowShard{id, begun, release})
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		transferLeaderships(all, nil, time.Millisecond)
	}()
	for range all {
		select {
		case <-begun:
		case <-time.After(time.Minute):
			t.Fatal("some are not handed on")
		}
	}
	close(release)
	<-done
}
