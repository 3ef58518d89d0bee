package group

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose disk hangs would lead forever: Raft's main loop waits for the write while heartbeats go out beside it, so
// its followers call no election and nothing commits. Therefore, while a call of the node's stores is late (watchdog), a group
// that this node leads tells its subscribers that it does not lead, takes no proposals and reads, sends its followers
// nothing, and makes one of them campaign. Raft itself learns of it when the call returns.

var errStalled = fmt.Errorf("%w: %w", ErrUnavailable, ErrStalled)

// watchDisk hands over leadership when the disk stalls.
func (g *Group) watchDisk() {
	for {
		stalled, changed := g.host.watchdog.Stall()
		if stalled && g.raft.State() == raft.Leader {
			g.logger.Warn("disk stalls: handing on leadership", "term", g.raft.CurrentTerm())
			g.forceTransfer()
		}
		if !stalled {
			g.transferee.Store(nil)
		}
		select {
		case <-changed:
		case <-g.stopped:
			return
		}
	}
}

// forceTransfer makes another member campaign at once. Raft's own transfer would wait for its main loop, which may be what hangs.
// If that member's log lacks too much to win, the others campaign after a heartbeat timeout.
func (g *Group) forceTransfer() {
	args := g.campaignRequest()
	members := g.voters()
	for i := range members {
		m := members[(int(g.shard)+i)%len(members)]
		if m.ID != g.host.cfg.NodeID && g.timeoutNow(m, args) {
			g.transferee.Store(&m)
			return
		}
	}
}

// forceTransferWithin bounds how long a member may take to answer that it campaigns.
const forceTransferWithin = 300 * time.Millisecond

func (g *Group) timeoutNow(m Member, args *raft.TimeoutNowRequest) (done bool) {
	answer := make(chan error, 1)
	g.running.Go(func() {
		answer <- g.transport.Campaign(raft.ServerID(m.ID), raft.ServerAddress(m.Address), args)
	})
	select {
	case err := <-answer:
		return err == nil
	case <-time.After(forceTransferWithin):
		return false
	case <-g.stopped:
		return false
	}
}
