package transport

import (
	"errors"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// trunkFor returns the trunk that a message to a follower can take, or nil.
func (t *Transport) trunkFor(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) *trunk {
	if t.trunks == nil {
		return nil
	}
	return t.trunks.to(t.endpointOf(id, target), callSize(args))
}

// call sends a message without entries and waits for the answer. It takes the trunk, and the group's own connection if that
// fails: the error then says why the follower can't be reached.
func (t *Transport) call(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	k := t.trunkFor(id, target, args)
	if k == nil {
		return t.direct.AppendEntries(id, target, args, resp)
	}
	var answer trunkAnswer
	done := make(chan error, 1)
	t.trunks.soon.Expect()
	t.trunks.soon.Expect() // for the other groups, whose heartbeats or commit notices come at about this time
	k.send(t.stream.shard, args, &t.trunks.soon, func(a trunkAnswer, err error) {
		answer = a
		done <- err
	})
	select {
	case <-t.stream.closed:
		return raft.ErrTransportShutdown
	case err := <-done:
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err != nil {
			return t.direct.AppendEntries(id, target, args, resp)
		}
	}
	if was := t.incarnations.Store(id, answer.incarnation); was != answer.incarnation {
		t.stream.ended.Add(1) // the follower's group has started again, which has closed its connections
	}
	*resp = answer.resp
	return nil
}

// ended returns a number that rises when a connection that the group uses has ended.
func (t *Transport) ended() uint64 {
	n := t.stream.ended.Load()
	if t.trunks != nil {
		n += t.trunks.ended()
	}
	return n
}

// ExpectSends makes the group's next messages to its followers part of a burst, except those that have to wait for an answer first.
func (t *Transport) ExpectSends(burst *clock.Burst) {
	for _, p := range t.pipelines.Keys() {
		if len(p.onTrunk) == 0 && p.onOwn.Load() == 0 {
			burst.Expect()
			p.burst.Swap(burst).Arrive(nil)
		}
	}
}

// trunkFuture is a raft.AppendFuture that has its answer.
type trunkFuture struct {
	began time.Time
	args  *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
	err   error
}

func (f *trunkFuture) Error() error                          { return f.err }
func (f *trunkFuture) Start() time.Time                      { return f.began }
func (f *trunkFuture) Request() *raft.AppendEntriesRequest   { return f.args }
func (f *trunkFuture) Response() *raft.AppendEntriesResponse { return f.resp }
