package group

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// A member whose disk was lost comes back under its name with nothing. It has forgotten what it acknowledged. While it
// catches up, it could elect a leader, or be elected, with only part of that. So a member that begins with nothing awaits
// admission: no other node reaches its group here. It takes part when it is told one of two things: all members found the group
// at this moment, or it has no vote in the group any more. In the second case what it forgot does not count, and it gets a
// vote again like any new member.

// Await is Join for a node that may have been a member before. If it holds nothing of the group, no other node reaches it until Admit or Begin.
func (h *Host) Await(shard uint32, machine Machine) (*Group, error) {
	return h.start(shard, machine, nil, true)
}

// awaitAdmissionIfEmpty makes the group await admission if it holds nothing. For a replica that is being rebuilt see rebuild.go.
func (g *Group) awaitAdmissionIfEmpty() error {
	last, _ := g.log.LastIndex()
	_, hasSnapshot, err := g.snapshots.Newest()
	if err != nil {
		return err
	}
	stage, _, err := readRebuild(g.stable)
	if err != nil {
		return err
	}
	g.awaitsAdmission.Store(last == 0 && !hasSnapshot && stage == rebuildNone)
	return nil
}

// AwaitsAdmission reports whether the group waits for Admit or Begin.
func (g *Group) AwaitsAdmission() bool { return g.awaitsAdmission.Load() }

// Admit lets a group that awaits admission take part. The caller knows that this node has no vote in it.
func (g *Group) Admit() error {
	if !g.awaitsAdmission.Load() {
		return nil
	}
	if err := g.transport.Open(); err != nil {
		return fmt.Errorf("open the Raft transport of shard %d: %w", g.shard, err)
	}
	g.awaitsAdmission.Store(false)
	return nil
}

// Begin founds a group that awaits admission, and lets it take part. The caller knows that no member holds anything of it. All members must be
// given the same first.
func (g *Group) Begin(first []Seat) error {
	if !g.awaitsAdmission.Load() {
		return nil
	}
	for _, s := range first {
		if s.Voter && s.ID == g.host.cfg.NodeID { // others are told by their leader
			err := g.raft.BootstrapCluster(configurationOf(first)).Error()
			if err != nil && !errors.Is(err, raft.ErrCantBootstrap) { // begun before
				return fmt.Errorf("bootstrap the Raft group of shard %d: %w", g.shard, err)
			}
		}
	}
	return g.Admit()
}
