package migrate

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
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
		return openSnapshot(all[i])
	}
	return group.SnapshotHead{}, "", nil, fmt.Errorf("node %s has no replica of shard %d", n.Node, id)
}

// openSnapshot returns a replica's newest snapshot, unless that needs a conversion itself.
func openSnapshot(r *replica.Replica) (group.SnapshotHead, string, io.Closer, error) {
	head, dir, held, err := r.OpenSnapshot()
	if err != nil {
		return head, "", nil, fmt.Errorf("%w: %w", errNoSnapshot, err)
	}
	h, _, _, err := readHistory(readOnly{vfs.Default}, dir)
	if err == nil && h.needsConversion() {
		err = errNoSnapshot
	}
	if err != nil {
		return head, "", nil, errors.Join(err, held.Close())
	}
	return head, dir, held, nil
}

// CheckJob fails with shard.ErrOlder for a job that no replica may run in a format. A leader of the previous release can send one to a
// replica that has had nothing to convert.
func CheckJob(inForce uint32, j shard.StoredJob) error {
	h := newHistory()
	h.format = inForce
	if h.add(j); !h.foreign {
		return nil
	}
	return fmt.Errorf("%w: job %s follows rules of the release that the region runs, so this node can't run beside the others. "+
		"Start it with that release; or stop all nodes of the region, and start them with this version", shard.ErrOlder, j.Name)
}
