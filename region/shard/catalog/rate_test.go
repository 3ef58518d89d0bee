package catalog

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
)

func TestAJobsNameMeansTheGenerationsThatAreNotStoppedForGood(t *testing.T) {
	l := Lineage{Generations: []Generation{
		{ID: GenerationOf(1, 1), Retired: true, KeepUntil: 1},
		{ID: GenerationOf(1, 2), Rate: Unlimited, KeepUntil: 1}, // replaced, and its windows are not final
		{ID: GenerationOf(1, 3), Rate: Unlimited},
	}}
	first := l.Generations[0]
	for i, step := range []struct {
		only    *Generation
		rate    int64
		changed bool
		want    []int64
	}{
		{nil, 0, true, []int64{0, 0, 0}},
		{nil, 0, false, []int64{0, 0, 0}},
		{nil, 50, true, []int64{0, 50, 50}},
		{&first, 7, true, []int64{7, 50, 50}},
		{nil, 0, true, []int64{0, 0, 0}},
		{nil, Unlimited, true, []int64{Unlimited, Unlimited, Unlimited}},
	} {
		changed := l.SetRate(step.only, step.rate)
		if got := lists.Map(l.Generations, func(g Generation) int64 { return g.Rate }); changed != step.changed || !slices.Equal(got, step.want) {
			t.Fatalf("step %d: rates %v, changed %v", i, got, changed)
		}
	}
}
