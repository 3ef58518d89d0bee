package absence

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// successors returns the regions that the shard should be handed to, the best first. There are none unless this region owns it, has rows
// to send to its own cluster, and that is dead.
func (s *observation) successors() (list []crdt.RegionID) {
	own, _ := lists.Find(s.regions, func(r region) bool { return r.Region == s.self })
	if !s.state.Owns() || own.logs.Downtime(s.now) < logwatch.Noticed {
		return nil
	}
	// While records still come, the cluster is slow, or has lost only some brokers.
	reads := func(g *shard.Generation) bool { return s.anyMoved(g, s.self) }
	if !NeedsLog(s.state) || slices.ContainsFunc(s.state.Generations(), reads) {
		return nil
	}
	for _, r := range s.regions {
		if r.logs.Up && s.reaches(r) {
			list = append(list, r.Region)
		}
	}
	return list
}

// NeedsLog reports whether a shard's owner writes rows to its own region's cluster.
func NeedsLog(st *shard.State) bool { return slices.ContainsFunc(st.Generations(), ownerWritesToLog) }

// ownerWritesToLog reports whether a generation's rows go to the cluster of the region that owns the shard.
func ownerWritesToLog(g *shard.Generation) bool {
	withoutTarget := func(sink sinks.Sink) bool { return len(sinks.Named(sink.Kind()).Settings) == 0 }
	return !g.Keyless && g.OwnerWrites(g.Plan.Emit.TopicOutlet()) && g.Plan.Needs().Shards && slices.ContainsFunc(g.Plan.Emit.Sinks, withoutTarget)
}
