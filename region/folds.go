package region

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/flow/folding"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// Folds calls users' folds.
type Folds interface {
	fold.Caller
	fold.CrashIsolator
	// CheckFold returns why a job's fold can't be called, or nil.
	CheckFold(ctx context.Context, f *plan.Fold) error
}

// newFolding returns the runner of a shard's folds, which works while this node leads the shard.
func (n *Node) newFolding(r *replica.Replica, p *peer.Shard) *folding.Folding {
	return folding.New(folding.Config{Replica: r, Functions: n.o.Parts.Folds, CrashIsolator: n.o.Parts.Folds, Sinks: taggingOpener{n}, Tell: r.SetBlocked, Warn: r.WarnOfFold,
		DeadLetters: n.o.Parts.DeadLetters, Memory: n.bufferMemory, Metrics: n.foldMetrics, Meter: n.env.Meter, Logger: n.o.Logger,
		Gone: func(id crdt.GenerationID, job string) bool { return n.env.Router.State(0).Catalog().Gone(id, job) },
		Told: func(id crdt.GenerationID) map[crdt.RegionID]crdt.Frontier {
			all := map[crdt.RegionID]crdt.Frontier{}
			for _, v := range p.Peers() {
				if all[v.Region] = nil; v.Told[id] != nil {
					all[v.Region] = v.Told[id].Points.Frontier()
				}
			}
			return all
		},
	})
}
