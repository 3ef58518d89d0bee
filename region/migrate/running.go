package migrate

import (
	"fmt"
	"io"
	"slices"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/replica"
)

// Running is the Holder of a node that runs. A node that comes late to a conversion takes a snapshot of its replicas.
type Running struct {
	Node     string
	Replicas func() []*replica.Replica
}

func (n Running) standings() map[int]standing {
	all := map[int]standing{}
	for _, r := range n.Replicas() {
		if inForce := r.State().Format; inForce >= format.Previous && r.Damage() == nil {
			all[int(r.Shard())] = standing{Node: n.Node, vote: vote{Chosen: true, State: &state{Format: inForce}}}
		}
	}
	return all
}

func (n Running) open(id int) (group.SnapshotHead, string, io.Closer, error) {
	all := n.Replicas()
	if i := slices.IndexFunc(all, func(r *replica.Replica) bool { return int(r.Shard()) == id }); i >= 0 {
		return all[i].OpenSnapshot()
	}
	return group.SnapshotHead{}, "", nil, fmt.Errorf("node %s has no replica of shard %d", n.Node, id)
}
