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

// sender is what the watch of the sinks needs of a shard that this node leads.
type sender struct {
	replica *replica.Replica
	owned   *owner.Shard
	due     func() []stall.Sight
}

// watchSender shows a shard to the watch of the sinks while this node leads it.
func (n *Node) watchSender(s sender) {
	s.replica.Lead(func(ctx context.Context) {
		n.senders.Store(s.replica.Shard(), s)
		<-ctx.Done()
		n.senders.Delete(s.replica.Shard())
	})
}

// watchSinks hands shards over whose rows this node can't write, until ctx ends.
func (n *Node) watchSinks(ctx context.Context) {
	if n.o.Config.Witness() || n.o.Parts.Sinks == nil {
		return
	}
	stepdown.New(stepdown.Options{Look: n.ownedShards, Try: n.server.TryOutlet, Ask: n.server.TryOutletsElsewhere,
		Logger: n.o.Logger.Named("stepdown")}).Run(ctx)
}

// ownedShards implements stepdown.Options.Look.
func (n *Node) ownedShards() (list []stepdown.Shard) {
	away := absence.Away(n.env.Router.State(0))
	for _, value := range n.senders.Range {
		s := value.(sender)
		st := s.replica.State()
		others := lists.Filter(st.Members(s.replica.Config()), func(id crdt.RegionID) bool { return id != n.o.Config.RegionID() })
		if !st.Owns() || len(others) == 0 {
			continue
		}
		shard := stepdown.Shard{
			ID: s.replica.Shard(), Epoch: uint64(st.Epoch()), Outlets: map[stepdown.Outlet]string{}, Due: s.due(),
			Successors: absence.Successors(st, others, away, n.logs.Of), Flip: n.flipFor(causeSink, s.owned),
		}
		for _, g := range st.Generations() {
			if g.Plan.Emit.EveryRegion || g.Regional() || !g.Plan.Needs().Shards {
				continue
			}
			for _, sink := range g.Plan.Emit.Sinks {
				shard.Outlets[stepdown.Outlet{Generation: g.ID, Name: job.OutletOf(sink)}] = g.Name
			}
		}
		list = append(list, shard)
	}
	return list
}
