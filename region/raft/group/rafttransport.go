package group

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// raftTransport is the transport as Raft uses it. It adds the group's own rules: with whom votes are exchanged, how much a follower
// takes, and that the files of a snapshot travel beside Raft.
type raftTransport struct {
	*transport.Transport
	log         *store.ShardLog
	sender      *snapshot.Sender
	addresses   *transport.AddressBook
	diskCheck   *staleDiskCheck
	clearWithin time.Duration // how long a request for a vote waits for the check of this node's disk
	tally       voteTally
	fence       voteFence
	inbox       chan raft.RPC
}

var (
	_ raft.Transport   = (*raftTransport)(nil)
	_ raft.WithPreVote = (*raftTransport)(nil)
	_ raft.WithClose   = (*raftTransport)(nil)
)

// newRaftTransport returns the group's transport, which no other node reaches yet.
func (g *Group) newRaftTransport() *raftTransport {
	h, cfg := g.host, &g.host.cfg
	t := transport.New(transport.Config{
		Shard: g.shard, Listener: h.listener, Trunks: h.trunks, Log: g.log, Watchdog: h.watchdog, Logger: g.logger.Named("transport"),
		Snapshots: g.receiver.Take, Timeout: cfg.TransportTimeout,
		HeartbeatTimeout: cfg.HeartbeatTimeout, ElectionTimeout: cfg.ElectionTimeout, LeaderLeaseTimeout: cfg.LeaderLeaseTimeout,
	})
	damaged := func(error) {}
	if m, ok := g.fsm.machine.(Damageable); ok {
		damaged = m.Damaged
	}
	return &raftTransport{
		Transport: t, sender: snapshot.NewSender(t, h.transfers, damaged), addresses: h.addresses, diskCheck: h.diskCheck, clearWithin: cfg.ElectionTimeout / 2,
		log: g.log, inbox: make(chan raft.RPC),
	}
}

// Consumer returns the calls that Raft has to answer. Entries for which the backlog has no room wait; heartbeats do not, so this node goes
// on following.
func (t *raftTransport) Consumer() <-chan raft.RPC { return t.inbox }

// hand puts a call into the inbox, unless the transport is closed first.
func (t *raftTransport) hand(rpc raft.RPC) {
	select {
	case t.inbox <- rpc:
	case <-t.Done():
	}
}

// callRaft hands a request to this node's Raft, and waits for the response.
func (t *raftTransport) callRaft(request any, body io.Reader) (any, error) {
	response := make(chan raft.RPCResponse, 1)
	t.hand(raft.RPC{Command: request, Reader: body, RespChan: response})
	select {
	case r := <-response:
		return r.Response, r.Error
	case <-t.Done():
		return nil, raft.ErrTransportShutdown
	}
}

// receive passes the calls of other nodes to deliver until the transport is closed.
func (t *raftTransport) receive(b *Backlog, commit func() uint64, refuses func(raft.RPC) bool, deliver func(raft.RPC)) {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	for {
		rpc, ok := t.Next()
		if !ok {
			return
		}
		if from, address := t.candidate(rpc); from != "" && !t.diskCheck.cleared(from) {
			t.addresses.AddIfUnknown(from, address)
			waiting.Go(func() { // its connection delivers nothing more meanwhile
				if err := t.diskCheck.awaitCleared(from, t.clearWithin, t.Done()); err != nil {
					rpc.Respond(nil, err)
				} else if !refuses(rpc) {
					deliver(rpc)
				}
			})
			continue
		}
		if refuses(rpc) {
			continue
		}
		args, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if !ok || len(args.Entries) == 0 || b.room(commit()) == nil {
			deliver(rpc)
			continue
		}
		waiting.Go(func() { // as above
			b.await(t.Done())
			deliver(rpc)
		})
	}
}

// candidate returns who asks for a vote, and where it says it is; "" for any other call.
func (t *raftTransport) candidate(rpc raft.RPC) (id, address string) {
	switch args := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		return string(args.ID), string(t.DecodePeer(args.Addr))
	case *raft.RequestPreVoteRequest:
		return string(args.ID), string(args.Addr)
	}
	return "", ""
}

// mayRequestVote returns when this node may ask another one, which the group's log has at an address, for its vote, or why not.
func (t *raftTransport) mayRequestVote(id raft.ServerID, target raft.ServerAddress) error {
	if t.fence.active() {
		return errFenced
	}
	t.addresses.AddIfUnknown(string(id), string(target))
	return t.diskCheck.awaitCleared(string(id), t.clearWithin, t.Done())
}

// RequestVote asks for a vote, if this node may.
func (t *raftTransport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) (err error) {
	defer func() { t.tally.record(args.Term, err == nil && resp.Granted) }()
	if err := t.mayRequestVote(id, target); err != nil {
		return err
	}
	return t.Transport.RequestVote(id, target, args, resp)
}

// RequestPreVote asks whether a vote would be given, if this node may.
func (t *raftTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	t.tally.preVote(args.Term - 1)
	if err := t.mayRequestVote(id, target); err != nil {
		return err
	}
	return t.Transport.RequestPreVote(id, target, args, resp)
}

// InstallSnapshot sends a follower a snapshot.
func (t *raftTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.sender.Install(id, target, args, resp, data)
}

// raftView is a group as its transport sees it.
type raftView struct{ g *Group }

func (v raftView) Leading() (term, commit uint64) {
	if v.g.raft.State() != raft.Leader {
		return 0, 0
	}
	return v.g.raft.CurrentTerm(), v.g.raft.CommitIndex()
}

func (v raftView) IsMember(id raft.ServerID) bool {
	return slices.ContainsFunc(v.g.servers(), func(s raft.Server) bool { return s.ID == id })
}

func (v raftView) LastIndex() uint64 { return v.g.lastStored() }

func (v raftView) Matched(id raft.ServerID, index uint64) {
	_, commit := v.Leading()
	v.g.transport.sender.Matched(id, index, commit)
}
