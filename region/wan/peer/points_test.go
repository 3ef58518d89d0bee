package peer

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

func drawSource(t *rapid.T) crdt.Source {
	return crdt.Source{
		Region: rapid.SampledFrom([]crdt.RegionID{"a", "b"}).Draw(t, "region"), Topic: rapid.SampledFrom([]string{"t", "u"}).Draw(t, "topic"),
		Partition: rapid.Int32Range(0, 5).Draw(t, "partition"), Incarnation: rapid.Uint32Range(0, 1).Draw(t, "incarnation"),
	}
}

func drawFrontier(t *rapid.T, offset int64) crdt.Frontier {
	f := crdt.Frontier{}
	for _, s := range rapid.SliceOfN(rapid.Custom(drawSource), 0, 30).Draw(t, "sources") {
		f[s] = crdt.FirstPoint(s, offset)
	}
	return f
}

func TestPointsHoldWhatAFrontierWouldHold(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		older, newer := drawFrontier(t, 1), drawFrontier(t, 2)
		want := maps.Clone(older)
		maps.Copy(want, newer)
		before := PointsOf(older)
		after := before.with(PointsOf(newer))
		if !maps.Equal(after.Frontier(), want) || !maps.Equal(before.Frontier(), older) {
			t.Fatalf("%v with %v has become %v, and gives %v", older, newer, before.Frontier(), after.Frontier())
		}
		cursor := after.cursor()
		for _, s := range rapid.SliceOf(rapid.Custom(drawSource)).Draw(t, "asked for") {
			_, known := want[s]
			if got, ok := cursor.point(s); ok != known || got != want[s] {
				t.Fatalf("%v is at %v (%t), want %v (%t)", s, got, ok, want[s], known)
			}
		}
	})
}
