package peering

import (
	"sync/atomic"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// Suspend makes a shard look leaderless to other regions, until resume is called.
func (p *Peers) Suspend(id keyspace.ShardID) (resume func()) {
	p.suspensions[id].Add(1)
	return func() { p.suspensions[id].Add(-1) }
}

// suspendable is a replica as other regions see it.
type suspendable struct {
	peer.Replica
	suspensions *atomic.Int32
}

func (r suspendable) IsLeader() bool { return r.suspensions.Load() == 0 && r.Replica.IsLeader() }

func (r suspendable) Leader() group.Member {
	if r.suspensions.Load() > 0 {
		return group.Member{}
	}
	return r.Replica.Leader()
}
