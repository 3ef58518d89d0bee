package group

import (
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
)

// SendsAtOnce is how many snapshots a node sends at a time.
const SendsAtOnce = snapshot.SendsAtOnce

// Snapshots counts what a node's groups have done with snapshots.
type Snapshots = snapshot.Stats

// takeSnapshots makes snapshots when the state machine says they are due.
func (g *Group) takeSnapshots() {
	const pause = 5 * time.Second // after a failure
	for {
		select {
		case <-g.fsm.due:
		case <-g.stopped:
			return
		}
		for {
			err := g.snapshotInTurn()
			if err == nil {
				break
			}
			g.logger.Warn("snapshot failed", "error", err)
			if !g.pause(pause) {
				return
			}
		}
	}
}

// snapshotInTurn makes a snapshot when no other group of the node makes one: together they would keep the disk busy for
// longer than a leader's entries can wait.
func (g *Group) snapshotInTurn() error {
	select {
	case g.host.snapshotSlot <- struct{}{}:
		defer func() { <-g.host.snapshotSlot }()
		return g.Snapshot()
	case <-g.stopped:
		return ErrStopped
	}
}

// spread returns a number within a quarter of n, always the same for a group on a node.
func spread(n uint64, node string, shard uint32) uint64 {
	h := fnv.New32a()
	fmt.Fprintf(h, "%s/%d", node, shard)
	return n - n/4 + n/2*uint64(h.Sum32()%1024)/1024
}

// Snapshot makes a snapshot now and truncates the log, except for what is kept for followers and peers.
func (g *Group) Snapshot() error {
	g.snapshotting.Lock()
	defer g.snapshotting.Unlock()
	switch err := g.raft.Snapshot().Error(); {
	case err == nil:
		g.host.transfers.CountMade()
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrStopped
	case !errors.Is(err, raft.ErrNothingNewToSnapshot):
		return fmt.Errorf("take a Raft snapshot of shard %d: %w", g.shard, err)
	}
	if err := g.compactLog(time.Now()); err != nil {
		return fmt.Errorf("compact the Raft log of shard %d: %w", g.shard, err)
	}
	return nil
}

// NewestSnapshot returns the folder with the state of the newest snapshot, "" where there is none. It goes away when there
// is a newer one.
func (g *Group) NewestSnapshot() (dir string, err error) { return g.snapshots.NewestState() }

// Snapshots returns what was counted so far.
func (h *Host) Snapshots() Snapshots { return h.transfers.Stats() }
