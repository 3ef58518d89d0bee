package emission

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// A region that comes back empty gets no state of a regional job from the others. It reads what its log still has, and a repair would
// then retract every row of the records that are gone. So such a job's cursors say where its sources began.

// ErrStateLost keeps a region from sending until an operator acts.
var ErrStateLost = errors.New("this region has lost the state from which the sink's rows were computed. The state can't be rebuilt, because the input topics no longer begin at the same offsets: " +
	"restore the region from a checkpoint, or give the job another sink")

// beginningSign stands before a cursor's Beginning.
const beginningSign = " ^ "

func (r *runner) beginning(g *shard.OutletView) uint64 {
	if !g.Regional() || r.e.c.Beginning == nil {
		return 0
	}
	return r.e.c.Beginning(g.ID)
}

// beganAnew reports whether the sink's last cursor, which may be nil, is of another state than one that has sent nothing yet.
func (r *runner) beganAnew(g *shard.OutletView, last *cursor) bool {
	if last == nil || last.Beginning == 0 || last.Sent == crdt.MinTime {
		return false
	}
	return g.Outbox.MayHaveShown() == crdt.MinTime && last.Beginning != r.beginning(g)
}
