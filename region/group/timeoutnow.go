package group

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/mutant"
)

// heirWithin is how long an heir may take to store the end of the log, which it was sent.
const heirWithin = 500 * time.Millisecond

var errHeirBehind = errors.New("it does not have the end of the log")

// TimeoutNow tells the target of a leadership transfer to campaign, once it has the whole log. Raft counts entries as
// stored that it has only sent, and this message may overtake them. Nobody votes for a follower that campaigns without
// them, but the old leader steps down for it: then nobody leads for an election timeout.
func (t *transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest,
	_ *raft.TimeoutNowResponse) error {
	term, _ := t.reign()
	late := time.NewTimer(heirWithin)
	defer late.Stop()
	for end := t.group().LastIndex(); !mutant.On("heir-behind"); {
		has, moved := t.acks.holds(id)
		if has >= end {
			break
		}
		select {
		case <-moved:
		case <-late.C:
			return errHeirBehind
		case <-t.stream.closed:
			return raft.ErrTransportShutdown
		}
	}
	if err := t.campaign(id, target, args); err != nil {
		return err
	}
	t.handed.Store(&handed{id, term, time.Now()})
	return nil
}

// handed says which heir campaigns, since a leader of that term told it to.
type handed struct {
	to   raft.ServerID
	term uint64
	at   time.Time
}

// lastHanded returns the last transfer of leadership from this node, or nil.
func (t *transport) lastHanded() *handed { return t.handed.Load() }

// campaign makes a member ask for votes at once. It tries dead connections of an ended process one after the other, as requests for
// votes do.
func (t *transport) campaign(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest) error {
	return t.retry(func() error { return t.NetworkTransport.TimeoutNow(id, target, args, new(raft.TimeoutNowResponse)) })
}
