package feeding

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// tell gives all shards a Lineage of the job.
func (r *region) tell(position uint64, edit func(*catalog.Lineage)) {
	l := catalog.PlainLineage("a", r.id)
	edit(&l)
	for id := range r.machines {
		r.apply(keyspace.ShardID(id), &catalog.TellLineages{At: catalog.GenerationOf(1, position), Lineages: []catalog.Lineage{l}})
	}
}

func TestShardsThatAChangeDoesNotTouchHearOfItsTimeAndSoonInAReplay(t *testing.T) {
	for replay, within := range map[bool]time.Duration{false: time.Minute, true: 2 * time.Second} {
		r := filled(t, fileOf(table, sums), usualLimits)
		if replay {
			r.tell(2, func(l *catalog.Lineage) {
				l.Generations = append(l.Generations, catalog.Generation{ID: catalog.GenerationOf(1, 2), Number: 2, Name: "a-v2"})
				l.Timeline = l.Timeline.Switched(crdt.MinTime, l.Generations[1].ID)
			})
		}
		r.put(0, 9000, 7, 7%3, 100)
		r.pass(within)
		for _, id := range keyspace.Shards(3) {
			if g := r.generation(id); g.Result().Watermark != g.Watermark {
				t.Errorf("after %v the last stage of shard %d is at %d, and the first at %d", within, id, g.Result().Watermark, g.Watermark)
			}
		}
	}
}

func TestARescaleGetsAWatermarkThatClosesNothing(t *testing.T) {
	const windows = "sources: [{stage: in, key: [g], aggregates: {n: sum(v)}}], window: {tumbling: 2s}"
	r := newRegion(t, 2, fileOf(framed("{of: sum(v), range: [-2s, 0s]}"), windows), usualLimits)
	for _, at := range []int64{100_100, 100_110} {
		r.put(0, at, 1, 0, 1)
		r.pass(time.Minute)
	}
	r.tell(2, func(l *catalog.Lineage) {
		to := catalog.GenerationOf(1, 2)
		l.Generations = append(l.Generations, catalog.Generation{ID: to, Number: 2, Name: "a-v2"})
		l.Rescale = &catalog.Rescale{From: r.id, To: to, FromShards: keyspace.AllShards(2), ToShards: keyspace.AllShards(1), Phase: catalog.Aligning}
	})
	r.work()
	for id, m := range r.machines {
		if what := m.State().AwaitsRescale(m.Config(), m.State().Generation(r.id)); what != "" {
			t.Errorf("shard %d waits for %s", id, what)
		}
	}
}

func TestTheNextStageFollowsASeamAndLateRecordsBeforeIt(t *testing.T) {
	r := newRegion(t, 2, "{name: a, retention: 1h, allowed_lateness: 1h, "+joiningStored+"join: {type: left, between: [0s, 2s]}}", usualLimits)
	advance := func(to int64) {
		r.put(0, to, 99, 0, 0)
		r.put(1, to, 99, 0, 0)
		r.pass(time.Minute)
	}
	expect := func(when string, want int) {
		t.Helper()
		r.pass(time.Minute)
		r.check()
		afterSeam := func(name string) bool { return strings.Contains(name, " 11000 ") }
		if got := lists.Count(slices.Collect(maps.Keys(r.held(1))), afterSeam); got != want {
			t.Errorf("%s the slice after the seam has %d rows, want %d", when, got, want)
		}
	}
	seam := func(l *catalog.Lineage) {
		l.Seams = []catalog.Seam{{Generation: r.id, Seam: plan.Seam{At: 10_000, High: 8000}}}
	}
	r.put(0, 3000, 1, 0, 0)
	r.put(0, 4000, 2, 0, 0)
	advance(100_000)
	expect("at first", 0)
	r.tell(2, seam)
	expect("after the switch", 2)
	r.put(1, 4500, 2, 0, 0)
	expect("after a late partner", 1)
	r.tell(3, func(*catalog.Lineage) {})
	expect("after an undo", 0)

	r.tell(4, seam)
	for now := int64(3_600_000); now < 3_640_000; now += 2000 {
		advance(now)
		r.expire(0)
		if h := r.generation(0).Horizon; h >= 6000 && h < 11_000 {
			t.Fatalf("the horizon %d drops a record whose row is still held", h)
		}
	}
	if h := r.generation(0).Horizon; h < 11_000 {
		t.Errorf("the horizon stays at %d", h)
	}
}
