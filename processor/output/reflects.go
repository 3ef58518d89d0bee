package output

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Frontiers are the offsets after the last records taken, by region and topic/partition.
type Frontiers map[string]map[string]int64

// ShardReflects is what the part of an answer from one shard reflects.
type ShardReflects struct {
	Frontiers Frontiers `json:"frontiers"`
	Watermark *string   `json:"watermark"`
	// Staleness is the time since the answering replica last heard from its leader, in ms.
	Staleness int64 `json:"staleness_ms"`
}

// Reflects is what an answer reflects: the state of each shard, and the minimum over all shards. A source that some shard does
// not know is left out of the minimum.
type Reflects struct {
	Shards    map[string]ShardReflects `json:"shards"`
	Frontiers Frontiers                `json:"frontiers"`
	Watermark *string                  `json:"watermark"`
	Missing   []string                 `json:"missing"` // regions that can't be reached, sorted
	// Region is the one whose rows these are, if the job is regional.
	Region string `json:"region,omitempty"`
	// Timeline is left out unless the answer is from several generations.
	Timeline []SegmentReflects `json:"timeline,omitempty"`
}

// SegmentReflects is what the windows reflect that end after a time, up to that of the next segment.
type SegmentReflects struct {
	After      *string `json:"after"`      // null in the first segment
	Generation string  `json:"generation"` // "" if it was deleted
	Reflects
}

// String names the generation and its first windows.
func (s SegmentReflects) String() string {
	name := cmp.Or(s.Generation, "a deleted generation")
	if s.After == nil {
		return name
	}
	return name + " for the windows that end after " + *s.After
}

// timelineOf combines the segments of shards, which have the same ones.
func timelineOf(shards []*watershedv1.ShardState) (timeline []SegmentReflects) {
	for i, segment := range shards[0].GetSegments() {
		var states []*watershedv1.ShardState
		for _, s := range shards {
			if segments := s.GetSegments(); i < len(segments) && segments[i].GetState() != nil {
				states = append(states, segments[i].GetState())
			}
		}
		timeline = append(timeline, SegmentReflects{TimeOrNull(segment.GetAfterMs()), segment.GetGeneration(), NewReflects(states)})
	}
	return timeline
}

// NewReflects combines the states of shards.
func NewReflects(shards []*watershedv1.ShardState) Reflects {
	r := Reflects{Shards: map[string]ShardReflects{}, Frontiers: Frontiers{}}
	missing := map[string]bool{}
	for i, s := range shards {
		f := frontiers(s.GetPoints())
		r.Shards[strconv.FormatUint(uint64(s.GetShard()), 10)] = ShardReflects{
			Frontiers: f, Watermark: TimeOrNull(s.GetWatermarkMs()), Staleness: s.GetStalenessMs(),
		}
		if i == 0 {
			r.Frontiers = frontiers(s.GetPoints()) // not f, since lower changes it
		} else {
			r.Frontiers.lower(f)
		}
		for _, region := range s.GetMissing() {
			missing[region] = true
		}
	}
	if len(shards) > 0 {
		r.Watermark, r.Timeline = TimeOrNull(LeastWatermark(shards)), timelineOf(shards)
	}
	r.Missing = append([]string{}, lists.SortedKeys(missing)...)
	return r
}

// LeastWatermark returns the lowest watermark of one or more shards, in ms.
func LeastWatermark(shards []*watershedv1.ShardState) int64 {
	return slices.MinFunc(shards, func(a, b *watershedv1.ShardState) int {
		return cmp.Compare(a.GetWatermarkMs(), b.GetWatermarkMs())
	}).GetWatermarkMs()
}

// frontiers returns the offsets of points. If a log has several incarnations, the last one counts. If two sources read a
// topic, the lower offset counts.
func frontiers(points []*watershedv1.SourcePoint) Frontiers {
	type log struct{ region, topic string }
	latest := map[log]uint32{}
	out := Frontiers{}
	for _, p := range points {
		name := log{p.GetRegion(), p.GetTopic() + "/" + strconv.Itoa(int(p.GetPartition()))}
		region := out[name.region]
		if region == nil {
			region = map[string]int64{}
			out[name.region] = region
		}
		at, known := region[name.topic]
		switch {
		case !known || p.GetIncarnation() > latest[name]:
			region[name.topic], latest[name] = p.GetOffset(), p.GetIncarnation()
		case p.GetIncarnation() == latest[name]:
			region[name.topic] = min(at, p.GetOffset())
		}
	}
	return out
}

// lower removes entries that g lacks, and lowers the others to g's values.
func (f Frontiers) lower(g Frontiers) {
	for region, offsets := range f {
		for log, at := range offsets {
			other, ok := g[region][log]
			if !ok {
				delete(offsets, log)
				continue
			}
			offsets[log] = min(at, other)
		}
		if len(offsets) == 0 {
			delete(f, region)
		}
	}
}
