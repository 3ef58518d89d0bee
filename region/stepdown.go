package region

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/absence"
	"github.com/watershed-db/watershed/region/internal/stall"
	"github.com/watershed-db/watershed/region/internal/stepdown"
	"github.com/watershed-db/watershed/region/owner"
	"github.com/watershed-db/watershed/region/replica"
)

// The causes of a handover that no operator has asked for, as the metric labels them.
const (
	causeLog  = "log"
	causeSink = "sink"
)

func newHandoverCounter(metrics prometheus.Registerer) *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "watershed_automatic_flips_total",
		Help: "Shards that this node has handed to another region, since it could not write to a sink or its log did not answer.",
	}, []string{"cause"})
	counter.WithLabelValues(causeLog)
	counter.WithLabelValues(causeSink)
	metrics.MustRegister(counter)
	return counter
}

// flipFor returns a function that hands a shard over, and counts that under a cause.
func (n *Node) flipFor(cause string, owned *owner.Shard) func(context.Context, crdt.RegionID) error {
	return func(ctx context.Context, to crdt.RegionID) error {
		_, err := owned.Flip(ctx, to)
		if err == nil {
			n.handovers.WithLabelValues(cause).Inc()
		}
		return err
	}
}

// sender is a shard that this node leads, as the watch of the sinks sees it.
type sender struct {
	node    *Node
	replica *replica.Replica
	owned   *owner.Shard
	due     func() []stall.Observation
}

// watchSinks hands shards over whose rows this node can't write, until ctx ends.
func (n *Node) watchSinks(ctx context.Context) {
	if !n.o.Config.Witness() && n.o.Parts.Sinks != nil {
		n.sinkWatch.Run(ctx)
	}
}

// Applied implements stepdown.Source.
func (s *sender) Applied() uint64 { return s.replica.State().Index }

// Look implements stepdown.Source.
func (s *sender) Look() (stepdown.Shard, bool) {
	n, st := s.node, s.replica.State()
	others := lists.Filter(st.Members(s.replica.Config()), func(id crdt.RegionID) bool { return id != n.o.Config.RegionID() })
	if !st.Owns() || len(others) == 0 {
		return stepdown.Shard{}, false
	}
	shard := stepdown.Shard{
		ID: s.replica.Shard(), Epoch: uint64(st.Epoch()), Outlets: map[stepdown.Outlet]string{}, Due: s.due(),
		Successors: absence.Successors(st, others, absence.Away(n.env.Router.State(0)), n.logs.Of), Flip: n.flipFor(causeSink, s.owned),
	}
	for _, g := range st.Generations() {
		if g.Plan.Emit.EveryRegion || g.Regional() || !g.Plan.Needs().Shards {
			continue
		}
		for _, sink := range g.Plan.Emit.Sinks {
			shard.Outlets[stepdown.Outlet{Generation: g.ID, Name: job.OutletOf(sink)}] = g.Name
		}
	}
	return shard, true
}
