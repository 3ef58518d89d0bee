package transport

import (
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

const (
	// trunkBacklog is how many calls from trunks may wait for one group. A leader has a heartbeat, entries and a commit notice under way.
	trunkBacklog = 16
	// The answers to a batch wait for each other for answersWithin at first, and never for more than longestAnswerWait.
	answersWithin, longestAnswerWait = 3 * time.Millisecond, 24 * time.Millisecond
)

// trunkServer is the end of a trunk that answers. It never waits for one group, so a slow group holds up no other.
type trunkServer struct {
	conn    net.Conn
	timeout time.Duration // of a write
	ended   chan struct{}
	running sync.WaitGroup
}

// dispatchedCall is a call that was handed to its group.
type dispatchedCall struct {
	id       uint32
	to       *stream // nil if the group has not taken it
	response chan raft.RPCResponse
}

// serveTrunk answers the calls of a connection until it ends.
func serveTrunk(conn net.Conn, kind trunkKind, l *Listener, timeout time.Duration) {
	s := &trunkServer{conn: conn, timeout: timeout, ended: make(chan struct{})}
	defer s.running.Wait()
	defer close(s.ended)
	defer conn.Close()
	room := make(chan struct{}, kind.maxBatches)
	for {
		select {
		case room <- struct{}{}:
		case <-time.After(timeout): // the caller has given up
			return
		}
		calls, err := readBatch(conn, kind.maxBatch)
		if err != nil {
			return // the caller finds out by itself
		}
		handed := dispatch(calls, l)
		s.running.Go(func() {
			stack.Grow()
			s.answer(handed)
			<-room
		})
	}
}

// dispatch gives each call to its group. The groups that get entries share an fsync.
func dispatch(calls []trunkCall, l *Listener) []dispatchedCall {
	handed := make([]dispatchedCall, len(calls))
	var logs []*store.ShardLog
	for i, c := range calls {
		handed[i] = dispatchedCall{id: c.id, response: make(chan raft.RPCResponse, 1)}
		if to := l.streamOf(c.shard); to != nil && to.log != nil {
			handed[i].to = to
			if len(c.args.Entries) > 0 {
				logs = append(logs, to.log)
			}
		}
	}
	store.ExpectWrites(logs)
	for i, c := range calls {
		if h := &handed[i]; h.to != nil {
			select {
			case h.to.trunked <- raft.RPC{Command: c.args, RespChan: h.response}:
			default:
				h.to = nil
			}
		}
	}
	return handed
}

// answer writes the answers to a batch together. If some take long, it writes those that are ready after answersWithin, and again each time
// that the wait has doubled.
func (s *trunkServer) answer(calls []dispatchedCall) {
	late := time.NewTimer(answersWithin)
	defer late.Stop()
	out := make([]byte, 0, len(calls)*answerSize)
	for wait := (clock.Backoff{First: answersWithin, Last: longestAnswerWait}); len(calls) > 0; late.Reset(wait.Next()) {
		out, calls = s.collect(out[:0], calls, late.C)
		if len(out) > 0 {
			s.write(out)
		}
	}
}

// collect appends the answers that are ready by the time late is signalled, and returns the other calls.
func (s *trunkServer) collect(out []byte, calls []dispatchedCall, late <-chan time.Time) (_ []byte, pending []dispatchedCall) {
	for ; len(calls) > 0; calls = calls[1:] {
		a, ok := s.await(calls[0], late)
		if !ok {
			break
		}
		out = a.appendTo(out)
	}
	for _, c := range calls {
		if c.to != nil && len(c.response) == 0 && !clock.Closed(c.to.closed) {
			pending = append(pending, c)
			continue
		}
		a, _ := s.await(c, nil)
		out = a.appendTo(out)
	}
	return out, pending
}

// await returns the answer to a call, or false when late is signalled.
func (s *trunkServer) await(c dispatchedCall, late <-chan time.Time) (trunkAnswer, bool) {
	if c.to != nil {
		select {
		case r := <-c.response:
			if resp, ok := r.Response.(*raft.AppendEntriesResponse); ok && r.Error == nil {
				return trunkAnswer{id: c.id, incarnation: c.to.incarnation, resp: *resp}, true
			}
		case <-c.to.closed:
		case <-s.ended:
		case <-late:
			return trunkAnswer{}, false
		}
	}
	return trunkAnswer{id: c.id, none: true}, true
}

// write sends whole answers. Framed connections keep concurrent writes apart.
func (s *trunkServer) write(answers []byte) {
	s.conn.SetWriteDeadline(time.Now().Add(s.timeout))
	if _, err := s.conn.Write(answers); err != nil {
		s.conn.Close()
	}
}
