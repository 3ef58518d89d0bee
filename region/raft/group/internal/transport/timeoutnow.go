package transport

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// transfereeWithin is how long a transferee may take to store the end of the log, which it was sent.
const transfereeWithin = 500 * time.Millisecond

var errTransfereeBehind = errors.New("can't transfer Raft leadership: the target node has not stored the latest log entries in time; try again when it has caught up")

// TimeoutNow tells the target of a leadership transfer to campaign, once it has the whole log. Raft counts entries as
// stored that it has only sent, and this message may overtake them. Nobody votes for a follower that campaigns without
// them, but the old leader steps down for it: then nobody leads for an election timeout.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest,
	_ *raft.TimeoutNowResponse) error {
	term, _ := t.leading()
	late := time.NewTimer(transfereeWithin)
	defer late.Stop()
	for end := t.group().LastIndex(); ; {
		has, moved := t.acks.matchIndex(id)
		if has >= end {
			break
		}
		select {
		case <-moved:
		case <-late.C:
			return errTransfereeBehind
		case <-t.stream.closed:
			return raft.ErrTransportShutdown
		}
	}
	if err := t.Campaign(id, target, args); err != nil {
		return err
	}
	t.transfer.Store(&LeadershipTransfer{id, term, time.Now()})
	return nil
}

// LeadershipTransfer says which transferee campaigns, since a leader of that term told it to.
type LeadershipTransfer struct {
	To   raft.ServerID
	Term uint64
	At   time.Time
}

// LastTransfer returns the last transfer of leadership from this node, or nil.
func (t *Transport) LastTransfer() *LeadershipTransfer { return t.transfer.Load() }

// Campaign makes a member ask for votes at once. It tries dead connections of an ended process one after the other, as requests for
// votes do.
func (t *Transport) Campaign(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest) error {
	return t.retry(func() error { return t.direct.TimeoutNow(id, target, args, new(raft.TimeoutNowResponse)) })
}
