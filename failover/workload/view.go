package workload

import (
	"context"
	"maps"
	"math"
	"time"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// lookWithin bounds a ReadView.
const lookWithin = 5 * time.Second

// SourceID identifies a source as points do.
type SourceID struct {
	Region, Topic string
	Partition     int32
}

// Counts are the numbers of a source's records by outcome: counted, filtered, late, implausible, invalid.
type Counts [5]uint64

// View is a region's state.
type View struct {
	Offsets   map[SourceID]int64  // the lowest over all shards, without sources that a shard lacks
	Counts    map[SourceID]Counts // of the most advanced shard
	Watermark int64               // the lowest over all shards
	Missing   map[string]bool     // regions that it can't reach
	Shards    int
}

// ReadView returns a region's state.
func ReadView(ctx context.Context, c *client.Client, job string) (View, error) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	never := int64(math.MaxInt32) * 1000 * 60 // after all events: the scan returns no rows
	summary, err := Scan(ctx, c, &watershedv1.Selection{Job: job, FromMs: &never}, func(*watershedv1.Columns, *watershedv1.Row) error { return nil })
	if err != nil {
		return View{}, err
	}
	return newView(summary.GetShards()), nil
}

// Scan makes a selection linearizable, and passes each of its rows to take.
func Scan(ctx context.Context, c *client.Client, s *watershedv1.Selection, take func(*watershedv1.Columns, *watershedv1.Row) error) (*watershedv1.ScanSummary, error) {
	s.Consistency = watershedv1.Consistency_CONSISTENCY_LINEARIZABLE
	scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: s})
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	for scan.Next() {
		if err := take(scan.Columns(), scan.Row()); err != nil {
			return nil, err
		}
	}
	return scan.Summary(), scan.Err()
}

func newView(shards []*watershedv1.ShardState) View {
	v := View{Offsets: map[SourceID]int64{}, Counts: map[SourceID]Counts{}, Watermark: math.MaxInt64,
		Missing: map[string]bool{}, Shards: len(shards)}
	seen := map[SourceID]int{}
	furthest := map[SourceID]int64{}
	for _, sh := range shards {
		v.Watermark = min(v.Watermark, sh.GetWatermarkMs())
		for _, r := range sh.GetMissing() {
			v.Missing[r] = true
		}
		for _, p := range sh.GetPoints() {
			id := SourceID{p.GetRegion(), p.GetTopic(), p.GetPartition()}
			if seen[id]++; seen[id] == 1 || p.GetOffset() < v.Offsets[id] {
				v.Offsets[id] = p.GetOffset()
			}
			if c := p.GetCounts(); len(c) == len(Counts{}) && p.GetOffset() >= furthest[id] {
				furthest[id], v.Counts[id] = p.GetOffset(), Counts(c)
			}
		}
	}
	maps.DeleteFunc(v.Offsets, func(id SourceID, _ int64) bool { return seen[id] < len(shards) })
	return v
}

// Reaches reports whether v has reached the offsets of every source.
func (v View) Reaches(offsets map[SourceID]int64) bool {
	for id, want := range offsets {
		if have, ok := v.Offsets[id]; !ok || have < want {
			return false
		}
	}
	return true
}
