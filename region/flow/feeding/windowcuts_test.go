package feeding

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// twins returns a consistent and an ordinary job of one file, which get the same records.
func twins(t *testing.T, file string) (consistent, ordinary *graphWorld) {
	world := func(file string) *graphWorld {
		return &graphWorld{region: newRegion(t, 3, file, usualLimits), rng: rand.New(rand.NewPCG(1, 3))}
	}
	return world(file + "\nconsistent: true"), world(file)
}

// writeRound writes the records of five seconds. Some are late, and correct closed windows.
func (w *graphWorld) writeRound(round int64) {
	for i := range int64(20) {
		w.record(100_000 + 5000*round + 250*i)
	}
	w.flush()
}

// endsNow returns the ends at the shards' points.
func (w *graphWorld) endsNow() cut.Ends {
	v := w.survey()
	return cut.Ends{Offsets: v[0].Offsets, Least: v.Least(), Offered: v.Offered()}
}

// The points of the consistent job are some seconds ahead of its cut. A row that it calls final must be that of a run over the whole logs.
func TestWindowsHaveTheRowsOfTheirCutAlone(t *testing.T) {
	windowed := []string{"intervals", "aggregates", "diamond", "unions", "ranges", "long windows", "peaks", "distinct"}
	for i, graph := range graphs {
		if !slices.Contains(windowed, graph.name) {
			continue
		}
		t.Run(graph.name, func(t *testing.T) {
			consistent, ordinary := twins(t, "name: a\nallowed_lateness: 3s\n"+inGraphs.Replace(graph.file)+[]string{"", earlySink, finalSink}[i%3])
			consistent.writeRound(0)
			for round := range int64(7) {
				at, _ := consistent.survey().AtEnds(consistent.endsNow(), false, 0)
				consistent.writeRound(round + 1)
				consistent.takeStep(at)
				ordinary.writeRound(round)
				ordinary.pass(time.Minute)
				wantSameRows(consistent, ordinary, round)
				consistent.pass(time.Minute) // polls tell how far windows are final
				for _, id := range keyspace.Shards(3) {
					g := consistent.generation(id).Result()
					consistent.look(id, g.Settled(g.Watermark, g.Points()))
				}
			}
			consistent.compare()
		})
	}
}

func TestAFirstQuerySeesNoWindowThatOnlySomeShardsHavePassedOn(t *testing.T) {
	for _, name := range []string{"windows of sessions", "overlapping windows"} {
		t.Run(name, func(t *testing.T) {
			consistent, ordinary := twins(t, fileAfterWindows(afterWindows[name]+finalSink))
			for round := range int64(3) {
				consistent.writeRound(round)
				ordinary.writeRound(round)
			}
			ends := consistent.endsNow()
			consistent.stepTo(ends)
			for _, w := range []*graphWorld{consistent, ordinary} {
				w.apply(1, shard.FirstQuery(w.id))
			}
			consistent.stepTo(ends) // the same cut, which is shown anew
			ordinary.settle()
			wantSameRows(consistent, ordinary, 2)
		})
	}
}

func TestACutWithinABacklogShowsOnlyClosedWindows(t *testing.T) {
	consistent, ordinary := twins(t, fileAfterWindows(afterWindows["overlapping windows"]))
	for round := range int64(5) {
		for _, w := range []*graphWorld{consistent, ordinary} {
			for i := range 20 {
				w.put(0, 100_000+4000*round+200*int64(i), i%6, i%4, i)
			}
			w.flush()
		}
		ordinary.pass(time.Minute)
		v := consistent.survey()
		at, ok := v.OfClosedWindows(consistent.job.OpenUntil(v.Least().Events.OrLeast().Newest))
		switch {
		case round == 1:
			consistent.stepTo(consistent.endsNow())
			continue
		case ok == (round == 2): // a window of the cut at the ends is still open then
			t.Fatalf("in round %d: %t, %+v", round, ok, at.Events)
		case !ok:
			continue
		}
		consistent.takeStep(at)
		shown := consistent.sorted(consistent.job.Last(), false)
		if want := ordinary.sorted(ordinary.job.Last(), true); !slices.Equal(shown, want) || len(want) == 0 {
			t.Fatalf("in round %d it has\n%s\nin place of\n%s", round, strings.Join(shown, "\n"), strings.Join(want, "\n"))
		}
	}
	if v := consistent.survey(); !v.HasNews(v[0].Step) || v.Oldest() == crdt.MaxTime {
		t.Error("no further cut would bring the open windows")
	}
}
