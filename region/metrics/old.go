package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/router"
	"github.com/watershed-db/watershed/region/shard"
)

var (
	oldWatermark = gauge("watershed_watermark_seconds", "Watermark of a job on the shard, in event time; absent while infinite.", "shard", "job")
	oldHorizon   = gauge("watershed_horizon_seconds", "Window end below which the shard holds nothing any more; absent at first.", "shard", "job")
	oldExpired   = counter("watershed_expired_records_total", "Records of Advances that came below the horizon.", "shard", "job")
	oldPending   = gauge("watershed_outbox_pending", "Rows that changed after they were planned or sent.", "shard", "job")
	oldRecords   = counter("watershed_source_records_total", "Records of the shard's sources by what became of them.", "shard", "job", "region", "outcome")
	oldOffset    = gauge("watershed_source_offset", "Sum over a region's sources of the offsets that the shard stands at.", "shard", "job", "region")
	oldFloor     = gauge("watershed_table_floor_seconds", "Birth of sessions below which all are complete in every region; absent at first.", "shard")
	oldApart     = gauge("watershed_region_unreachable", "1 for a region that cannot be reached.", "shard", "region")
)

// OldShards collects the first release's metrics of shards and jobs, for each replica.
func OldShards(r *router.Router) prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		for _, here := range r.Local().All() {
			id, state := number(here), here.State()
			for _, region := range state.Unreachable {
				oldApart.tell(out, 1, id, string(region))
			}
			if floor := state.Tables().Floor; floor > 0 {
				oldFloor.tell(out, seconds(floor), id)
			}
			told := map[string]bool{} // a series that comes twice fails the whole scrape
			for _, g := range state.Generations() {
				if name := state.NameOf(g); !told[name] {
					told[name] = true
					oldJob(out, id, name, g)
				}
			}
		}
	})
}

func oldJob(out chan<- prometheus.Metric, id, name string, g *shard.Generation) {
	if g.Watermark != crdt.MinTime && g.Watermark != crdt.MaxTime {
		oldWatermark.tell(out, seconds(g.Watermark), id, name)
	}
	if g.Horizon != crdt.MinTime {
		oldHorizon.tell(out, seconds(g.Horizon), id, name)
	}
	oldExpired.tell(out, float64(g.Expired), id, name)
	oldPending.tell(out, float64(g.Pending()), id, name)
	for _, region := range g.Origins() {
		var offset int64
		var counts crdt.Counts
		for at := range g.Sources(region) {
			offset += at.Point.Offset
			for o, n := range at.Point.Counts {
				counts[o] += n
			}
		}
		oldOffset.tell(out, float64(offset), id, name, string(region))
		for o, n := range counts {
			oldRecords.tell(out, float64(n), id, name, string(region), crdt.Outcome(o).String())
		}
	}
}
