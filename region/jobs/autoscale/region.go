package autoscale

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

const (
	// fullAbove is the share of a region's cores beyond which it has none to spare.
	fullAbove = 0.8
	// slowAbove is the backpressure beyond which a sink sets the job's pace.
	slowAbove = 0.8
	// leastLeft keeps a small job from counting as saturated on a shard that others saturate.
	leastLeft = 0.25
)

// Region is the load of one region, and of one generation's shards there.
type Region struct {
	Name             string
	Cores, UsedCores float64
	Shards           map[uint32]*reportv1.ShardLoad
}

// RegionOf takes a generation's part of a report. All cores of an overloaded node count as used, since other processes may have them.
func RegionOf(report *reportv1.RegionReport, id crdt.GenerationID) Region {
	r := Region{Name: report.GetRegion().GetName(), Shards: map[uint32]*reportv1.ShardLoad{}}
	for _, node := range report.GetNodes() {
		load := node.GetLoad()
		r.Cores += load.GetCores()
		if load.GetOverloaded() {
			r.UsedCores += load.GetCores()
		} else {
			r.UsedCores += load.GetUsedCores()
		}
		for _, s := range load.GetShards() {
			if bytes.Equal(s.GetGeneration(), id[:]) {
				r.Shards[s.GetShard()] = s
			}
		}
	}
	return r
}

// lackOfCores returns "" if the region has cores to spare.
func (r Region) lackOfCores() string {
	if r.UsedCores <= fullAbove*r.Cores {
		return ""
	}
	return fmt.Sprintf("%s uses %.1f of its %.0f cores", r.Name, r.UsedCores, r.Cores)
}

// slowSink returns a sink that holds a shard up, or "".
func (r Region) slowSink() string {
	for _, id := range lists.SortedKeys(r.Shards) {
		if s := r.Shards[id]; s.GetSinkBackpressure() > slowAbove {
			return s.GetSlowestSink()
		}
	}
	return ""
}

// saturation is a generation's work as a share of the time that others leave it. A shard applies one command at a time.
func saturation(s *reportv1.ShardLoad) float64 {
	return s.GetBusyCores() / max(1-s.GetOthers(), leastLeft)
}

func stateBytes(s *reportv1.ShardLoad) float64 { return float64(s.GetStateBytes()) }

// spread is how a figure is distributed over shards.
type spread struct {
	shard        uint32 // that has the most
	most, median float64
}

// spread takes the lower median, which of two shards is the other one.
func (r Region) spread(figure func(*reportv1.ShardLoad) float64) spread {
	sorted := slices.SortedFunc(maps.Values(r.Shards), func(a, b *reportv1.ShardLoad) int {
		return cmp.Or(cmp.Compare(figure(a), figure(b)), cmp.Compare(a.GetShard(), b.GetShard()))
	})
	last := len(sorted) - 1
	return spread{sorted[last].GetShard(), figure(sorted[last]), figure(sorted[last/2])}
}

// isSkewed reports whether only a few shards are near a limit. Hashing spreads keys evenly, so a few keys are the cause.
func (s spread) isSkewed(limit float64) bool { return s.median < min(limit, s.most/2) }
