package group

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Raft reads 64 entries for a message, and thousands for the machine, whatever their sizes. So it gets large ones *unread*: without their
// data, and with its size as their extensions. The data is read where it is applied or sent, a bounded amount at a time.

const (
	// unreadSize is the length of an unread entry's extensions. No checksum has it.
	unreadSize = 8
	// messageBytes bounds the commands of a message to a follower, unless it has only one.
	messageBytes = 4 << 20
)

// unreadLog is the log as Raft reads it.
type unreadLog struct {
	observedLog
}

// GetLog fills entry, which may be unread.
func (l unreadLog) GetLog(index uint64, entry *raft.Log) error {
	if marker := l.marker.Load(); marker != nil && marker.Index == index {
		return l.observedLog.GetLog(index, entry)
	}
	unread, err := l.GetHead(index, entry)
	switch {
	case err != nil || unread == 0:
		return err
	case entry.Type != raft.LogCommand: // Raft needs its own
		return l.observedLog.GetLog(index, entry)
	}
	entry.Extensions = binary.BigEndian.AppendUint64(nil, uint64(unread))
	return nil
}

func isUnread(entry *raft.Log) bool {
	return len(entry.Data) == 0 && len(entry.Extensions) == unreadSize
}

// commandSize returns the size of an entry's data, also if that is unread.
func commandSize(entry *raft.Log) int {
	if isUnread(entry) {
		return int(binary.BigEndian.Uint64(entry.Extensions))
	}
	return len(entry.Data)
}

// withData returns an entry as it is stored. It fails if the log has dropped or replaced it.
func withData(log *store.ShardLog, entry *raft.Log) (*raft.Log, error) {
	if !isUnread(entry) {
		return entry, nil
	}
	whole := new(raft.Log)
	if err := log.GetLog(entry.Index, whole); err != nil {
		return nil, fmt.Errorf("read Raft log entry %d: %w", entry.Index, err)
	}
	if whole.Term != entry.Term {
		return nil, fmt.Errorf("read Raft log entry %d of term %d: one of term %d has replaced it", entry.Index, entry.Term, whole.Term)
	}
	return whole, nil
}

// firstMessage returns the first entries that fit into a message, with their data. It does not change its argument.
func firstMessage(log *store.ShardLog, entries []*raft.Log) (_ []*raft.Log, err error) {
	n, size, unread := 0, 0, false
	for ; n < len(entries); n++ {
		if size += commandSize(entries[n]); n > 0 && size > messageBytes {
			break
		}
		unread = unread || isUnread(entries[n])
	}
	if !unread {
		return entries[:n], nil
	}
	whole := make([]*raft.Log, n)
	for i := range whole {
		if whole[i], err = withData(log, entries[i]); err != nil {
			return nil, err
		}
	}
	return whole, nil
}

// AppendEntries sends the first of a request's entries, and leaves only those in it. Raft then goes on with the others.
func (t *raftTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) (err error) {
	if len(args.Entries) > 0 {
		args.Entries, err = firstMessage(t.log, args.Entries)
		if err != nil {
			return err
		}
	}
	return t.Transport.AppendEntries(id, target, args, resp)
}

// AppendEntriesPipeline returns a pipeline that sends a large request in several messages.
func (t *raftTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.Transport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return dividingPipeline{p, t.log}, nil
}

// dividingPipeline sends all of a request, since Raft would leave the rest until the next command comes.
type dividingPipeline struct {
	raft.AppendPipeline
	log *store.ShardLog
}

// AppendEntries sends entries without waiting for the last answer.
func (p dividingPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	for sent := 0; ; {
		entries, err := firstMessage(p.log, args.Entries[sent:])
		if err != nil {
			return nil, err
		}
		if len(entries) == len(args.Entries) { // the usual case
			args.Entries = entries
			return p.AppendPipeline.AppendEntries(args, resp)
		}
		part := *args
		part.Entries = entries
		if sent > 0 {
			part.PrevLogEntry, part.PrevLogTerm = args.Entries[sent-1].Index, args.Entries[sent-1].Term
		}
		future, err := p.AppendPipeline.AppendEntries(&part, new(raft.AppendEntriesResponse))
		if sent += len(entries); err != nil || sent == len(args.Entries) {
			return future, err
		}
	}
}
