package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

type stageName struct{ job, stage string }

// stageSum is how one stage stands over several shards.
type stageSum struct {
	watermark int64
	failed    uint64
}

// stagesByName holds the stages of jobs that have several.
type stagesByName map[stageName]*stageSum

// add takes up another shard.
func (all stagesByName) add(r *replica.Replica, st *shard.State) {
	for _, g := range st.Generations() {
		if g.Stages() == 1 || g.Dormant() || g.Keyless {
			continue
		}
		sums := make([]*stageSum, g.Stages())
		for i := range sums {
			s := g.Stage(i)
			name := stageName{st.NameOf(g), s.Spec.Label()}
			if all[name] == nil {
				all[name] = &stageSum{watermark: crdt.MaxTime}
			}
			sums[i] = all[name]
			sums[i].watermark = min(sums[i].watermark, s.Watermark)
		}
		for _, l := range r.LeftOut(g.ID) {
			sums[l.Stage].failed += l.Rows
		}
	}
}

func (all stagesByName) tell(out chan<- prometheus.Metric) {
	for name, s := range all {
		if s.watermark != crdt.MaxTime {
			jobStageWatermark.tell(out, since1970(s.watermark), name.job, name.stage)
		}
		jobLeftOut.tell(out, float64(s.failed), name.job, name.stage, "expression")
	}
}
