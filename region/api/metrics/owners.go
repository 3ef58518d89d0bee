package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/wan/owner"
)

var (
	ownerEpoch = gauge("watershed_owner_epoch",
		"Counter of the epoch that this region owns a shard with, on its leader; 0 where another one does.", "shard")
	ownerLease   = gauge("watershed_owner_lease_seconds", "What is left of the owner's lease, on its shard's leader.", "shard")
	ownerLacking = gauge("watershed_owner_lacking_regions",
		"Regions that would have to come back before another one could take the shard over by itself, on the owner's leader.", "shard")
	ownerRemoved = gauge("watershed_owner_removed",
		"1 where the shard was told that this region was removed from the deployment: it has no part in it any more.", "shard")
	ownerWaiting = gauge("watershed_owner_waiting_bytes",
		"Payload of entries of the owned log that are not confirmed, on the shard's leader.", "shard")
	ownerKept      = gauge("watershed_owner_log_bytes", "Payload of entries of the owned log that are kept, on the shard's leader.", "shard")
	ownerConflicts = gauge("watershed_owner_conflicts",
		"Lost writes in the region's divergence ledger that nobody has settled, on the shard's leader.", "shard")
	ownerLogged     = counter("watershed_owner_commands_total", "Steps of the owned log that were logged.", "shard")
	ownerEvents     = counter("watershed_owner_events_total", "What happened to ownership, as this node's leaders saw it.", "shard", "event")
	ownerDistrusted = counter("watershed_owner_distrusted_total", "Leaderships handed on because the node's clock was not trusted.")
	ownerDropped    = counter("watershed_owner_messages_dropped_total", "Messages between regions that were dropped.")
	ownerSent       = counter("watershed_owner_messages_sent_total", "Messages to other regions.")
	ownerTaken      = counter("watershed_owner_messages_taken_total", "Messages of other regions.")
)

// Owners collects metrics about the ownership of shards. shard returns a shard on this node, or nil.
func Owners(shards int, shard func(keyspace.ShardID) *owner.Shard, x *owner.Exchange) prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		dropped, distrusted := x.Dropped(), uint64(0)
		for i := range shards {
			if s := shard(keyspace.ShardID(i)); s != nil {
				n := ownerOf(out, strconv.Itoa(i), s)
				dropped, distrusted = dropped+n.Dropped, distrusted+n.Distrusted
			}
		}
		ownerDistrusted.tell(out, float64(distrusted))
		ownerDropped.tell(out, float64(dropped))
		ownerSent.tell(out, float64(x.Sent()))
		ownerTaken.tell(out, float64(x.Taken()))
	})
}

func ownerOf(out chan<- prometheus.Metric, id string, s *owner.Shard) owner.Counts {
	v, n := s.View(), s.Counts()
	ownerRemoved.tell(out, truth(v.Removed), id)
	if v.Leads {
		epoch := uint64(0)
		if v.Phase == election.Owning {
			epoch = v.Epoch.Counter()
		}
		ownerEpoch.tell(out, float64(epoch), id)
		ownerLacking.tell(out, float64(len(v.Lacking)), id)
		ownerLease.tell(out, min(v.Lease, time.Hour).Seconds(), id)
	}
	if sizes, err := s.Sizes(); err == nil && (v.Leads || v.Removed) {
		ownerWaiting.tell(out, float64(sizes.Waiting), id)
		ownerKept.tell(out, float64(sizes.Kept), id)
		ownerConflicts.tell(out, float64(sizes.Conflicts), id)
	}
	ownerLogged.tell(out, float64(n.Logged), id)
	for what, count := range n.Notes {
		ownerEvents.tell(out, float64(count), id, what)
	}
	return n
}
