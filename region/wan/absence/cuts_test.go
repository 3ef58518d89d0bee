package absence

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
)

// cutting is a player whose job the leader takes for a consistent one. The shard does not, since its records have no stamps.
type cutting struct{ *player }

func newCutting(t *testing.T) cutting {
	p := newPlayer(t, partial400)
	p.consistent = true
	return cutting{p}
}

func (p cutting) expectExcused(when string, want ...crdt.RegionID) {
	p.t.Helper()
	if got := lists.Filter([]crdt.RegionID{"a", "b", "c"}, p.generation().Excuses); !slices.Equal(got, want) {
		p.t.Fatalf("%s: cuts go on without %v, want %v; left out: %+v", when, got, want, p.generation().Absence)
	}
}

func TestCutsWaitForARegionThatTellsItsEnds(t *testing.T) {
	for name, c := range map[string]struct {
		traffic traffic
		silence time.Duration
	}{
		"a partition is quiet after a short silence": {healthy().with(0, 0, b1), time.Second},
		"its link is narrow":                         {healthy().with(10, 2, b0, b1), 0},
		"an own source stands":                       {healthy().with(10, 0, a0), 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCutting(t)
			p.play(c.silence, c.traffic, p.b)
			for range 40 {
				p.play(500*time.Millisecond, c.traffic)
				p.expectExcused("it is heard")
			}
			if p.generation().Absence.Empty() {
				t.Error("the partial watermark leaves no source out")
			}
		})
	}
}

func TestCutsGoOnWithoutARegionWhoseRecordsDoNotComeUntilItHasCaughtUp(t *testing.T) {
	for name, stall := range map[string]func(cutting){
		"it is lost": func(p cutting) {
			p.apply(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
			p.play(10*time.Second, healthy().with(10, 0, b0, b1), p.b)
			p.apply(&shard.Reach{})
		},
		"its disk is full": func(p cutting) { p.play(10*time.Second, healthy().with(10, 0, b0, b1)) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newCutting(t)
			stall(p)
			p.expectExcused("it stands", "b")
			p.play(2*time.Second, healthy().with(10, 12, b0, b1))
			p.expectExcused("it reads its backlog", "b")
			p.play(2*time.Second, healthy().with(0, 100, b0, b1))
			p.expectExcused("it has read that, and its producers have gone")
		})
	}
}
