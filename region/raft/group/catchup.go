package group

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// catchUp stands between the transport and Raft. With ordinary requests it corrects three things that the library gets wrong
// where a follower's log meets a snapshot (hashicorp/raft#697):
//
//   - It rejects entries if a snapshot has replaced the one before them, and is then sent a snapshot that it does not need.
//   - It empties the log for every snapshot, even one that the log goes beyond, and so loses entries that it has acknowledged.
//   - It still remembers where the emptied log ended. If that is not before the snapshot's end, it rejects all further entries.
type catchUp struct {
	g *Group
	// delivering is held while Raft gets a request, so that none comes between the steps of an installation.
	delivering sync.Mutex
	// endMarker is the entry that tells Raft where a snapshot ends, while Raft handles it. See markedLog.
	endMarker atomic.Pointer[raft.Log]

	// leaderCommit is the highest commit index that a leader has sent, even in a request that was rejected.
	leaderCommit atomic.Uint64
	// goal is the first commit index that a leader has sent since the start or the last snapshot; 0 until there is one.
	goal atomic.Uint64
}

var errEndUnknown = errors.New("internal error: the Raft library did not accept the snapshot's last index as the end of its log")

// deliver hands a request to Raft.
func (c *catchUp) deliver(rpc raft.RPC) {
	c.delivering.Lock()
	defer c.delivering.Unlock()
	switch args := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		response, err := c.install(args, rpc.Reader)
		if !errors.Is(err, raft.ErrTransportShutdown) { // else Raft may still be reading from the connection
			rpc.Respond(response, err)
		}
		return
	case *raft.AppendEntriesRequest:
		err := c.g.fenceIfEmpty(args)
		if err == nil {
			err = c.g.lowerFence(args)
		}
		if err != nil {
			rpc.Respond(nil, err)
			return
		}
		c.leaderCommit.Store(max(c.leaderCommit.Load(), args.LeaderCommitIndex))
		c.goal.CompareAndSwap(0, args.LeaderCommitIndex)
		rpc.Command = c.withoutCompacted(withCommitCapped(args))
	}
	c.g.transport.hand(rpc)
}

// reached reports whether a follower with a commit index has caught up with a leader since its start and its last snapshot.
func (c *catchUp) reached(commit uint64) bool {
	goal := c.goal.Load()
	return goal > 0 && commit >= goal
}

// withCommitCapped returns a request that commits nothing beyond its last entry, as in the Raft paper. The library would commit up to the
// end of this member's log, whose later entries may not be the leader's.
func withCommitCapped(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	last := args.PrevLogEntry + uint64(len(args.Entries))
	if args.LeaderCommitIndex <= last {
		return args
	}
	capped := *args
	capped.LeaderCommitIndex = last
	return &capped
}

// withoutCompacted returns a request that does not refer to entries which a snapshot has replaced here. Applied entries are
// committed, so they equal those of every leader that Raft accepts.
func (c *catchUp) withoutCompacted(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	first, _ := c.g.log.FirstIndex()
	applied, previous := c.g.raft.AppliedIndex(), args.PrevLogEntry
	heartbeat := previous == 0 && len(args.Entries) == 0
	inLog := first > 0 && max(previous, 1) >= first
	if heartbeat || inLog || previous > applied || previous == c.g.raft.LastIndex() {
		return args
	}
	count := uint64(len(args.Entries))
	rest := *args
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0 // Raft then compares nothing
	rest.Entries = args.Entries[min(applied-previous, count):]
	return &rest
}

// install lets Raft install a snapshot, unless this member has all of its entries.
func (c *catchUp) install(args *raft.InstallSnapshotRequest, archive io.Reader) (any, error) {
	probe := emptyRequest(args, args.Term)
	probe.PrevLogEntry, probe.PrevLogTerm = args.LastLogIndex, args.LastLogTerm
	found, err := c.appendEntries(c.withoutCompacted(probe))
	if err != nil {
		return nil, err
	}
	if found.Success || found.Term > args.Term {
		_, err := io.Copy(io.Discard, archive) // the connection's next request follows it
		if err == nil && found.Success {
			err = c.g.snapshots.DiscardIncoming()
		}
		return &raft.InstallSnapshotResponse{RPCHeader: found.RPCHeader, Term: found.Term, Success: found.Success}, err
	}
	c.goal.Store(0)
	response, err := c.g.transport.callRaft(args, archive)
	if err == nil && response.(*raft.InstallSnapshotResponse).Success && found.LastLog >= args.LastLogIndex {
		err = c.endLogAt(args)
	}
	return response, err
}

// endLogAt makes Raft forget the end of the log that a snapshot has replaced. Only an appended entry does that, so Raft gets one
// with the snapshot's index and term.
func (c *catchUp) endLogAt(snapshot *raft.InstallSnapshotRequest) error {
	marker := &raft.Log{Index: snapshot.LastLogIndex, Term: snapshot.LastLogTerm, Type: raft.LogNoop}
	c.endMarker.Store(marker)
	defer c.endMarker.Store(nil)
	for term := snapshot.Term; ; {
		request := emptyRequest(snapshot, term)
		request.Entries = []*raft.Log{marker}
		response, err := c.appendEntries(request)
		if err != nil || response.Success {
			return err
		}
		if response.Term <= term {
			return errEndUnknown
		}
		term = response.Term // this member has begun an election meanwhile, which its old log can't win
	}
}

// emptyRequest returns a request without entries from the sender of a snapshot.
func emptyRequest(snapshot *raft.InstallSnapshotRequest, term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: snapshot.RPCHeader, Term: term}
}

func (c *catchUp) appendEntries(args *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
	response, err := c.g.transport.callRaft(args, nil)
	if err != nil {
		return nil, err
	}
	return response.(*raft.AppendEntriesResponse), nil
}

// markedLog is the log as Raft sees it. It lets Raft append catchUp's marker without storing it: stored, it would pass for the
// real entry of that index.
type markedLog struct {
	termFirstLog
	marker *atomic.Pointer[raft.Log]
}

// GetLog reads an entry. At the marker's index it gives one without a term, which Raft replaces as a conflict.
func (l markedLog) GetLog(index uint64, entry *raft.Log) error {
	if marker := l.marker.Load(); marker != nil && marker.Index == index {
		*entry = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return l.termFirstLog.GetLog(index, entry)
}

// StoreLogs stores entries durably, except the marker.
func (l markedLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 1 && entries[0] == l.marker.Load() {
		return nil
	}
	return l.termFirstLog.StoreLogs(entries)
}
