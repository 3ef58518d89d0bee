package region

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/keyspace"
)

const (
	// handAtOnce is how many leaderships a node hands on at a time: those that wait for their turn still take writes, and those
	// that don't have the processors to themselves.
	handAtOnce = 2
	// handWithin is when the rest is handed on at once after all.
	handWithin = 3 * time.Second
)

// stepDown hands all leadership on, and returns when the node's parts have ended as well.
func (n *Node) stepDown(parts *sync.WaitGroup) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		parts.Wait()
	}()
	handOn(n.local.All(), ended, handWithin)
	<-ended
}

// stepper is a replica that may lead.
type stepper interface {
	Shard() keyspace.ShardID
	StepDown()
}

// handOn has replicas step down in turns. Shard 0 comes last, when the node's parts have ended and its coordinator has given what this
// node's worker had to others: the next one would wait for this worker at first. After a time nobody waits for anything.
func handOn[S stepper](all []S, ended <-chan struct{}, within time.Duration) {
	late, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	turns := make(chan struct{}, handAtOnce)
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
	select {
	case <-ended:
	case <-late.Done():
	}
	for _, r := range all {
		if r.Shard() == 0 {
			r.StepDown()
		}
	}
}
