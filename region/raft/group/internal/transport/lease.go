package transport

import (
	"time"

	"github.com/hashicorp/raft"
)

// ExtendLease makes Raft count as in contact the followers that have answered within slack, so the leader steps down that much later.
// The library can't change its lease, so it gets an answer to an empty message. That commits nothing. Raft's own check of leadership
// does count it, but reads also wait for AckedSince, which does not.
func (t *Transport) ExtendLease(now time.Time, slack time.Duration) {
	for _, p := range t.pipelines.Keys() {
		silence := now.Sub(p.opened) - time.Duration(p.lastAnswer.Load())
		if silence >= slack || len(p.done) > 0 { // real answers must find room
			continue
		}
		select {
		case p.done <- &trunkFuture{now, new(raft.AppendEntriesRequest), &raft.AppendEntriesResponse{Success: true}, nil}:
		default:
		}
	}
}
