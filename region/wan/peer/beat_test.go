package peer

import (
	"slices"
	"testing"
	"time"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// ledReplica is a shard that this node leads.
type ledReplica struct {
	Replica
	busy bool
}

func (ledReplica) IsLeader() bool { return true }
func (r ledReplica) Busy() bool   { return r.busy }

// A real stream also leaves the heartbeat when anything else wakes it. These streams keep waiting.
func TestAHeartbeatLeavesOutAWaitingStreamWhoseShardIsBusy(t *testing.T) {
	h := &heartbeat{shared: true, carry: make(chan *peerv1.Heartbeat, 1)}
	for number := range uint64(3) {
		m := &member{number: number, replica: ledReplica{busy: number == 1}, speak: make(chan struct{}, 1)}
		m.hear(time.Now())
		m.wait(0, 0, true)
		h.members = append(h.members, m)
	}
	h.beat()
	close(h.carry)
	if listed := (<-h.carry).GetStreams(); !slices.Equal(listed, []uint64{0, 2}) {
		t.Errorf("the heartbeat lists the streams %v", listed)
	}
	if len(h.members[1].speak) == 0 {
		t.Error("the busy shard's stream is not asked to speak for itself")
	}
}
