package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// unreadAnswers is how many answers of a pipeline may wait for Raft. It reads them at once unless it is about to close the pipeline.
const unreadAnswers = 64

// repeatWithin bounds how long a repeat waits for an answer. Raft can't stop the pipeline meanwhile.
const repeatWithin = 20 * time.Millisecond

// AppendEntriesPipeline returns a pipeline that sends nothing while the disk stalls, and that ends with the first answer
// that is not a success.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	under, err := t.NetworkTransport.AppendEntriesPipeline(id, t.endpointOf(id, target).key())
	if err != nil {
		return nil, err
	}
	p := &pipeline{under: under, transport: t, id: id, target: target, done: make(chan raft.AppendFuture, unreadAnswers),
		closed: make(chan struct{}), onTrunk: make(chan struct{}, 1), settled: make(chan struct{}, 1), opened: time.Now()}
	t.pipelines.Store(p, true)
	go p.pass()
	return p, nil
}

// pipelineTo returns the open pipeline to a follower that has sent at a term, or nil.
func (t *Transport) pipelineTo(id raft.ServerID, target raft.ServerAddress, term uint64) *pipeline {
	for _, p := range t.pipelines.Keys() {
		if p.id == id && p.target == target && p.term.Load() == term {
			return p
		}
	}
	return nil
}

// pipeline sends entries to a follower without waiting for the answers. Raft stops reading answers at the first one that is
// not a success, and closes the pipeline when its sender returns. But the sender waits until an earlier answer was read.
// With the few requests that may be in progress it would wait forever: the follower would get nothing more, and the group
// could not stop. So the answers pass through here, and the pipeline closes itself after such an answer.
//
// Messages take a trunk if they can, one at a time. A message never overtakes one on another connection.
type pipeline struct {
	under     raft.AppendPipeline
	transport *Transport
	id        raft.ServerID
	target    raft.ServerAddress
	done      chan raft.AppendFuture
	closing   sync.Once
	closed    chan struct{}
	closeErr  error
	sent      sentState                   // what AppendEntries sent last; only that uses it
	repeated  bool                        // its last call sent nothing
	settled   chan struct{}               // signalled when a message has its answer
	term      atomic.Uint64               // of its messages; 0 before the first
	onTrunk   chan struct{}               // holds a value while a message is on a trunk
	onOwn     atomic.Int32                // messages on the pipeline's own connection
	burst     atomic.Pointer[clock.Burst] // that the next message is expected in

	opened     time.Time
	lastAnswer atomic.Int64 // nanoseconds after opened
}

// sentState is what a follower was told: up to which entry it has the log, and what is committed.
type sentState struct {
	last, commit uint64
	ended        uint64 // how many connections of the group had ended by then
}

// AppendEntries sends entries without waiting for the answer. While there are none, Raft repeats its last message, in case a follower
// has missed it. The pipeline sends a repeat only after a connection has ended: otherwise nothing can be missed, and repeats would be
// most of what an idle group costs.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := p.transport.awaitDisk(args.Term); err != nil {
		return nil, err
	}
	p.term.Store(args.Term)
	now := sentState{args.PrevLogEntry + uint64(len(args.Entries)), args.LeaderCommitIndex, p.transport.ended()}
	if len(args.Entries) == 0 && now == p.sent {
		if p.repeated {
			p.awaitAnswer()
		}
		p.repeated = true
		select {
		case <-p.closed:
			return nil, raft.ErrPipelineShutdown
		default:
			return nil, nil // which Raft does not look at
		}
	}
	p.sent, p.repeated = now, false
	select {
	case p.onTrunk <- struct{}{}:
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	}
	p.transport.commitNotices.sent(p.id, p.target, args)
	burst := p.burst.Swap(nil)
	k := p.transport.trunkFor(p.id, p.target, args)
	if k == nil || p.onOwn.Load() > 0 {
		burst.Arrive(nil)
		<-p.onTrunk
		p.onOwn.Add(1)
		return p.under.AppendEntries(args, resp)
	}
	began := time.Now()
	k.send(p.transport.stream.shard, args, burst, func(a trunkAnswer, err error) {
		*resp = a.resp
		if p.answered(&trunkFuture{began, args, resp, err}) {
			<-p.onTrunk
			clock.Wake(p.settled)
		}
	})
	return nil, nil
}

// awaitAnswer waits while a message is on its way. In a transfer of leadership, Raft repeats without a pause until the follower has
// answered. A single repeat also occurs under load, and must not hold up the entries behind it.
func (p *pipeline) awaitAnswer() {
	if len(p.onTrunk) == 0 && p.onOwn.Load() == 0 {
		return
	}
	select {
	case <-p.settled:
	case <-p.closed:
	case <-time.After(repeatWithin):
	}
}

// answered hands an answer to Raft, without waiting. It returns false if that has closed the pipeline.
func (p *pipeline) answered(f raft.AppendFuture) bool {
	goesOn := f.Error() == nil && f.Response().Success
	if goesOn {
		p.lastAnswer.Store(int64(time.Since(p.opened)))
		p.transport.acks.stored(p.id, f.Request())
	}
	select {
	case p.done <- f:
	default:
		goesOn = false
	}
	if !goesOn {
		p.Close() // Raft asks again, and gets the error
	}
	return goesOn
}

// Consumer returns the answers, in the order of the requests.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

// Close ends the pipeline, and the sending that waits. It may be called twice.
func (p *pipeline) Close() error {
	p.closing.Do(func() {
		close(p.closed)
		p.transport.pipelines.Delete(p)
		p.closeErr = p.under.Close()
	})
	return p.closeErr
}

// pass hands on the answers until the pipeline is closed or about to be.
func (p *pipeline) pass() {
	for {
		select {
		case f := <-p.under.Consumer():
			if !p.answered(f) {
				return
			}
			p.onOwn.Add(-1)
			clock.Wake(p.settled)
		case <-p.closed:
			return
		}
	}
}
