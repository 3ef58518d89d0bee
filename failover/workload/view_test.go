package workload

import (
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAViewHasTheLeastWatermarkAndOffsetsOfItsShards(t *testing.T) {
	point := func(region string, offset int64, counted uint64) *watershedv1.SourcePoint {
		return &watershedv1.SourcePoint{Region: region, Topic: "t", Offset: offset, Counts: []uint64{counted, 0, 0, 0, 0}}
	}
	v := newView([]*watershedv1.ShardState{
		{WatermarkMs: 9, Points: []*watershedv1.SourcePoint{point("a", 5, 4), point("b", 7, 7)}, Missing: []string{"b"}},
		{WatermarkMs: 8, Points: []*watershedv1.SourcePoint{point("a", 6, 5)}},
	})
	a, b := SourceID{"a", "t", 0}, SourceID{"b", "t", 0}
	if v.Watermark != 8 || v.Offsets[a] != 5 || v.Counts[a][0] != 5 || !v.Missing["b"] {
		t.Errorf("%+v", v)
	}
	if _, ok := v.Offsets[b]; ok {
		t.Error("a source counts as taken that one shard lacks")
	}
	if !v.Reaches(map[SourceID]int64{a: 5}) || v.Reaches(map[SourceID]int64{a: 6}) || v.Reaches(map[SourceID]int64{b: 0}) {
		t.Error("reaches")
	}
}
