package region

import (
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/absence"
	"github.com/watershed-db/watershed/region/wan/autoflip"
	"github.com/watershed-db/watershed/region/wan/owner"
	"github.com/watershed-db/watershed/region/wan/stepdown"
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

// newAutoflip returns what hands a replica's shard over when a detector reports a fault.
func (n *Node) newAutoflip(r *replica.Replica, owned *owner.Shard) *autoflip.Shard {
	return autoflip.New(autoflip.Options{
		Regions: func() []autoflip.Region { return n.successors(r) },
		Slack:   &n.slack,
		Logger:  n.o.Logger.Named("autoflip").With("shard", r.Shard()),
		Flip: func(ctx context.Context, to crdt.RegionID, cause autoflip.Cause) error {
			if _, err := owned.Flip(ctx, to); err != nil {
				return err
			}
			label := causeSink
			if cause.OfRegion() {
				label = causeLog
			}
			n.handovers.WithLabelValues(label).Inc()
			return nil
		},
	})
}

// successors describes the other members of a replica's shard.
func (n *Node) successors(r *replica.Replica) []autoflip.Region {
	st, away := r.State(), absence.Away(n.env.Router.State(0))
	return lists.Map(n.otherMembers(r), func(id crdt.RegionID) autoflip.Region {
		return autoflip.Region{
			ID:          id,
			Unreachable: slices.Contains(st.Unreachable, id),
			Leaving:     st.Regions().Stage(id) > catalog.Member,
			Away:        slices.Contains(away, id),
			LacksLog:    absence.NeedsLog(st) && !n.logs.Of(id).Down.IsZero(),
		}
	})
}

// otherMembers returns the other regions that store a replica's shard.
func (n *Node) otherMembers(r *replica.Replica) []crdt.RegionID {
	return lists.Filter(r.State().Members(r.Config()), func(id crdt.RegionID) bool { return id != n.o.Config.RegionID() })
}

// sender is a shard that this node leads, as the watch of the sinks sees it.
type sender struct {
	node    *Node
	replica *replica.Replica
	flips   *autoflip.Shard
	due     func() []stall.Observation
}

// watchSinks hands shards over whose rows this node can't write, until ctx ends.
func (n *Node) watchSinks(ctx context.Context) {
	if !n.o.Config.Witness() && n.o.Parts.Sinks != nil {
		n.sinkWatch.Run(ctx)
	}
}

// writesToOwnLog implements stepdown.Options.Local. Only such a kind of sink has no target to configure.
func writesToOwnLog(o stepdown.Outlet) bool { return len(sinks.KindOf(o.Name).Settings) == 0 }

// Applied implements stepdown.Source.
func (s *sender) Applied() uint64 { return s.replica.State().Index }

// Look implements stepdown.Source.
func (s *sender) Look() (stepdown.Shard, bool) {
	st := s.replica.State()
	if !st.Owns() || len(s.node.otherMembers(s.replica)) == 0 {
		return stepdown.Shard{}, false
	}
	shard := stepdown.Shard{
		ID: s.replica.Shard(), Epoch: uint64(st.Epoch()), Outlets: map[stepdown.Outlet]string{}, Due: s.due(), Flips: s.flips,
	}
	for _, g := range st.Generations() {
		if g.Regional() || g.Keyless || !g.Plan.Needs().Shards {
			continue
		}
		if g.AbsentSources(s.node.o.Config.RegionID()) > 0 {
			shard.Unread = append(shard.Unread, g.ID)
		}
		for _, sink := range g.Plan.Emit.Sinks {
			if outlet := sinks.OutletOf(sink); g.OwnerWrites(outlet) {
				shard.Outlets[stepdown.Outlet{Generation: g.ID, Name: outlet}] = g.Name
			}
		}
	}
	return shard, true
}
