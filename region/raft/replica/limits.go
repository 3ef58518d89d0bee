package replica

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// admit returns a command's encoding for the log, with the region's actor added to a table write. It fails if the region
// has no actor yet, if the command would advance time too early, or if it would grow the state while there is no room.
func (r *Replica) admit(c shard.Command, raw []byte) ([]byte, error) {
	write, isWrite := c.(*tables.Write)
	if _, closes := c.(*tables.Close); (isWrite || closes) && r.o.Numbers != nil && r.IsLeader() {
		actor, err := r.o.Numbers()
		if err != nil {
			return nil, err
		}
		if isWrite && actor != write.Actor && actor.Member() == write.Actor.Member() { // whose node knows the region's member number alone
			next := *write
			next.Actor = actor
			raw = shard.Encode(&next)
		}
	}
	if r.o.Timely != nil && r.IsLeader() {
		if err := r.o.Timely(c); err != nil {
			return nil, err
		}
	}
	if !r.State().Grows(c) {
		return raw, nil
	}
	return raw, r.Room()
}

// Room fails with *limit.Exhausted where this node leads the shard and there is no room for its state to grow.
func (r *Replica) Room() error {
	if r.hasRoom == nil || !r.IsLeader() { // a follower redirects to the leader instead
		return nil
	}
	return r.hasRoom()
}

// UnderWay returns the bound on the bytes of commands that were proposed here and have no result yet: none where the
// replica is out.
func (r *Replica) UnderWay() *limit.Limit {
	if g := r.instance.Load().group; g != nil {
		return g.UnderWay()
	}
	return new(limit.Limit)
}

// Backlog returns the bound on what is committed here and not yet applied: none where the replica is out.
func (r *Replica) Backlog() *group.Backlog {
	if g := r.instance.Load().group; g != nil {
		return g.Backlog()
	}
	return new(group.Backlog)
}

// MemtableUse returns the bytes of the tables that wait in memory to be written, and how often a command had to wait for them.
func (r *Replica) MemtableUse() (bytes int64, stalls uint64) {
	return r.instance.Load().machine.MemtableUse()
}

// DiskUse returns the bytes and files of the shard's store; not ok if the replica is out or closed.
func (r *Replica) DiskUse() (bytes uint64, files int64, ok bool) {
	if r.damage.Load() != nil {
		return 0, 0, false
	}
	bytes, files, err := r.instance.Load().machine.DiskUse()
	return bytes, files, err == nil
}

// AddDiskBytes adds each generation's part of DiskUse to a sum under its name.
func (r *Replica) AddDiskBytes(sums map[string]uint64) {
	if r.damage.Load() != nil {
		return
	}
	st := r.State()
	for _, g := range st.Generations() {
		if bytes, err := r.instance.Load().machine.DiskBytesOf(g.ID); err == nil {
			sums[st.NameOf(g)] += bytes
		}
	}
}

// StageBytes estimates the size of each stage of a generation; nil if the replica is out or closed.
func (r *Replica) StageBytes(g *shard.Generation) []uint64 {
	if r.damage.Load() != nil {
		return nil
	}
	sizes, _ := r.instance.Load().machine.StageBytes(g) // a store that fails says so itself
	return sizes
}

// LeftOutRows counts the rows that this replica has left out, by generation.
func (r *Replica) LeftOutRows() map[crdt.GenerationID]uint64 {
	return r.instance.Load().machine.LeftOutRows()
}
