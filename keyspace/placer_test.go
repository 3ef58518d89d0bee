package keyspace

import (
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestAPlacerAgreesWithWindowPlace(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	near := func(around int64) int64 {
		if r.IntN(20) == 0 {
			return []int64{crdt.MinTime, crdt.MaxTime}[r.IntN(2)]
		}
		return around + r.Int64N(41) - 20
	}
	for _, w := range []Window{
		{Kind: Tumbling, Size: 10}, {Kind: Tumbling, Size: 10, Offset: 3}, {Kind: Tumbling, Size: crdt.MaxTime}, {Kind: Hopping, Size: 15, Every: 5},
		{Kind: Hopping, Size: 14, Every: 5}, {Kind: Cumulative, Size: 15, Every: 5}, {Kind: Session, Size: 10}, {Kind: Global},
	} {
		for _, lateness := range []int64{0, 7, crdt.MaxTime} {
			p := w.Placer(lateness)
			for range 5000 {
				et, watermark := near(0), near(5)
				time, class, ok := p.Place(et, watermark)
				if wantTime, wantClass, wantOK := w.Place(et, watermark, lateness); time != wantTime || class != wantClass || ok != wantOK {
					t.Fatalf("%+v, lateness %d: %d at watermark %d: %d, %d, %v; want %d, %d, %v", w, lateness, et, watermark, time, class, ok, wantTime, wantClass, wantOK)
				}
			}
		}
	}
}
