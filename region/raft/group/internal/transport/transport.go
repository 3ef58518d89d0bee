package transport

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/locked"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

const (
	// pooledConns is how many idle connections a group keeps to each peer.
	pooledConns = 3
	// redial is how often a leader checks whether a peer that is down is back.
	redial = 50 * time.Millisecond
	// freshFor is how long after it was dialled a connection may carry a request for a vote.
	freshFor = 100 * time.Millisecond
)

// Transport is Raft's transport with a few differences. Heartbeats go through Raft's main loop, since answering them beside it can let
// logs diverge (hashicorp/raft#695). A request for a vote takes a new connection, since a pooled one may be dead or hang.
// Replication to a peer that can't be reached waits for it here, because Raft's
// own pauses grow to ten seconds. A leader whose disk stalls sends nothing; any other tells its followers soon what was committed last
// (commitNotices). The files of snapshots travel on connections of their own (DialSnapshot).
type Transport struct {
	direct
	trunks        *Trunks                           // nil for none
	pipelines     locked.Map[*pipeline, bool]       // the open ones, as keys
	incarnations  locked.Map[raft.ServerID, uint64] // of the followers' groups, as trunks last told them
	acks          acks
	heartbeat     *heartbeat
	timeout       time.Duration // of one call
	retryWithin   time.Duration // within which a failed request for a vote is worth repeating
	attached      atomic.Pointer[Group]
	stall         func() (stalled bool, changed <-chan struct{})
	commitNotices commitNotices
	transfer      atomic.Pointer[LeadershipTransfer] // the last one, nil before
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// Config describes the transport of one group.
type Config struct {
	Shard    uint32
	Listener *Listener
	Trunks   *Trunks         // nil for none
	Log      *store.ShardLog // shares its fsyncs with the groups that a trunk brings entries for; nil to take no calls from trunks
	Watchdog *store.Watchdog // of the node's stores: while they stall, a leader sends nothing
	Logger   hclog.Logger
	// Snapshots takes the connections that another node has opened with DialSnapshot. It must not block.
	Snapshots func(net.Conn)

	Timeout time.Duration // of one call
	// These are Raft's own.
	HeartbeatTimeout, ElectionTimeout, LeaderLeaseTimeout time.Duration
}

// New returns a transport that can dial. No other node reaches it before it is opened.
func New(cfg Config) *Transport {
	s := newUnopenedStream(cfg.Listener, cfg.Shard, cfg.Snapshots)
	s.log = cfg.Log
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Logger: cfg.Logger, Stream: s, MaxPool: pooledConns, Timeout: cfg.Timeout})
	t := &Transport{
		direct:      direct{network, s},
		timeout:     cfg.Timeout,
		trunks:      cfg.Trunks,
		heartbeat:   newHeartbeat(cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout),
		retryWithin: cfg.ElectionTimeout / 2,
		stall:       cfg.Watchdog.Stall,
	}
	t.commitNotices.send, t.commitNotices.leading = t.sendCommitNotice, t.leading
	t.commitNotices.mu.to = map[raft.ServerID]*commitNotice{}
	return t
}

// Open lets other nodes reach the group here.
func (t *Transport) Open() error { return t.stream.open() }

// Next waits for a call that Raft has to answer, from the group's own connections or from a trunk. It returns false when the
// transport is closed.
func (t *Transport) Next() (rpc raft.RPC, ok bool) {
	select {
	case <-t.stream.closed:
		return raft.RPC{}, false
	case rpc = <-t.Consumer():
	case rpc = <-t.stream.trunked:
	}
	nameCandidate(rpc)
	return rpc, true
}

// Done returns a channel that is closed with the transport.
func (t *Transport) Done() <-chan struct{} { return t.stream.closed }

// Lost yields the nodes whose connections to this group have ended. Some are left out while nobody reads it.
func (t *Transport) Lost() <-chan string { return t.stream.lost }

// Gone reports whether nothing listens at a node's address any more, or the node no longer serves the shard. It is false for a
// node that merely does not answer.
func (t *Transport) Gone(id raft.ServerID) bool {
	conn, err := t.stream.dial(t.endpointOf(id, ""), maxDial, prefaceRaft)
	if err == nil {
		conn.Close()
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, ErrNotServed)
}

// DialSnapshot opens a connection for the files of a snapshot. It ends with the transport.
func (t *Transport) DialSnapshot(id raft.ServerID, target raft.ServerAddress) (net.Conn, error) {
	conn, err := t.stream.dial(t.endpointOf(id, target), maxDial, prefaceSnapshot)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// CallSelf passes a request to this node's group as if another node had sent it, and waits for the response. It takes no connection,
// since this node's own address may be stale.
func (t *Transport) CallSelf(request any) error {
	if t.stream.listener.streamOf(t.stream.shard) != t.stream {
		return ErrNotServed
	}
	response := make(chan raft.RPCResponse, 1)
	late := time.NewTimer(t.timeout)
	defer late.Stop()
	for inbox := t.stream.trunked; ; inbox = nil {
		select {
		case inbox <- raft.RPC{Command: request, RespChan: response}:
		case r := <-response:
			return r.Error
		case <-late.C:
			return os.ErrDeadlineExceeded
		case <-t.stream.closed:
			return raft.ErrTransportShutdown
		}
	}
}

// SetHeartbeatHandler does nothing, which sends heartbeats through the main loop.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// Close ends every connection, pooled ones too, and all calls that wait.
func (t *Transport) Close() error {
	t.commitNotices.close()
	err := t.NetworkTransport.Close()
	t.CloseStreams()
	return err
}

// AppendEntries sends entries. If the peer can't be reached, it retries until it can, the leadership is over, or the
// transport is closed.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return t.sendHeartbeats(id, target, args, resp)
	}
	for {
		if err := t.awaitDisk(args.Term); err != nil {
			return err
		}
		t.commitNotices.sent(id, target, args)
		err := t.direct.AppendEntries(id, target, args, resp)
		if err == nil {
			t.reached(id, args, resp)
		}
		if !errors.As(err, new(*dialError)) {
			return err
		}
		if !t.Leads(args.Term) {
			return err
		}
		if !t.IsMember(id) { // it is to come back no more
			return err
		}
		if err := t.Wait(redial); err != nil {
			return err
		}
	}
}

// reached notes how much of the log a follower has.
func (t *Transport) reached(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	if !resp.Success {
		return
	}
	t.acks.stored(id, args)
	t.group().Matched(id, args.PrevLogEntry+uint64(len(args.Entries)))
}

func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && args.PrevLogTerm == 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == 0
}

// RequestVote asks for a vote.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) error {
	return t.onNewConn(id, target, func() error { return t.direct.RequestVote(id, target, args, resp) })
}

// RequestPreVote asks whether a vote would be given.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	return t.onNewConn(id, target, func() error { return t.direct.RequestPreVote(id, target, args, resp) })
}

// onNewConn closes a candidate's older connections to a peer, and makes a call. A vote may wait for a disk, so no short timeout could
// tell that its connection hangs.
func (t *Transport) onNewConn(id raft.ServerID, target raft.ServerAddress, call func() error) error {
	t.stream.disconnect(t.endpointOf(id, target), time.Now().Add(-freshFor))
	return t.retry(call)
}

// retry repeats a call that fails quickly on an established connection: once for each that the pool may hold, and once
// on a new one.
func (t *Transport) retry(call func() error) error {
	start := time.Now()
	for attempt := 0; ; attempt++ {
		err := call()
		if err == nil || attempt >= pooledConns || errors.As(err, new(*dialError)) || time.Since(start) > t.retryWithin {
			return err
		}
	}
}

// Wait pauses for d. It fails if the transport is closed meanwhile.
func (t *Transport) Wait(d time.Duration) error {
	if d > 0 && !clock.SleepUnless(t.stream.closed, d) {
		return raft.ErrTransportShutdown
	}
	return nil
}

// awaitDisk keeps a leader's message back while the disk stalls: it would keep followers from electing another one. It returns
// nil when the message may go, and an error when there is nothing more to say.
func (t *Transport) awaitDisk(term uint64) error {
	for {
		stalled, changed := t.stall()
		if !stalled {
			return nil
		}
		if !t.Leads(term) {
			return store.ErrStalled
		}
		select {
		case <-changed:
		case <-t.stream.closed:
			return raft.ErrTransportShutdown
		}
	}
}
