package replicaset

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
)

const (
	// transfersAtOnce is how many leaderships a node transfers at a time. Shards that wait for their turn still take writes, and
	// the transfers in progress don't compete for the CPU.
	transfersAtOnce = 2
	// transferWithin is the deadline after which all remaining leaderships are transferred at once.
	transferWithin = 3 * time.Second
)

// StepDown transfers all leaderships, and returns when the node's parts have ended too.
func (s *Set) StepDown(parts *sync.WaitGroup) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		parts.Wait()
	}()
	transferLeaderships(s.o.Local.All(), ended, transferWithin)
	<-ended
}

// leader is a replica that may lead.
type leader interface {
	Shard() keyspace.ShardID
	StepDown()
}

// transferLeaderships makes the replicas step down in turns. Shard 0 comes last, after the node's parts have ended and its coordinator
// has reassigned this node's sources; otherwise the next coordinator would first wait for this worker. After a deadline
// nothing waits any more.
func transferLeaderships[S leader](all []S, ended <-chan struct{}, within time.Duration) {
	late, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	turns := make(chan struct{}, transfersAtOnce)
	var handing sync.WaitGroup
	defer handing.Wait()
	for _, r := range all {
		if r.Shard() == 0 {
			continue
		}
		select {
		case turns <- struct{}{}:
			handing.Go(func() {
				r.StepDown()
				<-turns
			})
		case <-late.Done():
			handing.Go(r.StepDown)
		}
	}
	_ = clock.Await(late, ended) // shard 0 is handed on in time, whether the parts have ended or not
	for _, r := range all {
		if r.Shard() == 0 {
			r.StepDown()
		}
	}
}
