package feeding

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// timedStages are stages whose rows change as event time passes. A total by another key follows each.
var timedStages = map[string]string{
	"tumbling":  `{sources: [{topic: a, EVENTS, SUMS}], window: {tumbling: 2s}}`,
	"hopping":   `{sources: [{topic: a, EVENTS, SUMS}], window: {hopping: 6s, every: 2s}}`,
	"sessions":  `{sources: [{topic: a, EVENTS, SUMS}], window: {session: 1s}}`,
	"unique":    `{sources: [{topic: a, EVENTS, SUMS, unique: g}], window: {cumulative: 6s, every: 2s}}`,
	"intervals": `{sources: [{as: a, topic: a, EVENTS}, {as: b, topic: b, EVENTS}], join: {between: [-1s, 3s]}, BOTH}`,
	"lookups":   `{sources: [{as: a, topic: a, EVENTS}, {as: b, topic: b, TABLE}], join: {type: left, lookup: b}, BOTH}`,
	"frames":    `{sources: [{topic: a, EVENTS}], over: {values: {s: sum(v), l: lead(g)}}, select: {g: l, v: s}}`,
	"a ttl":     `{sources: [{topic: a, EVENTS, SUMS}], window: {global: true}}`,
	"ttl, join": `{sources: [{as: a, topic: a, EVENTS}, {as: b, topic: b, TABLE}], join: {type: left}, window: {global: true}, BOTH}`,
}

func (r *region) survey() cut.Survey {
	return lists.Map(r.machines, func(m *machine) *cut.Standing { return m.State().Standing(m.Config(), m.State().Generation(r.id)) })
}

// stepTo takes all shards to the cut at some ends, and stops at the first moment at which all show it. The feeders take turns at random.
func (w *graphWorld) stepTo(ends cut.Ends) {
	w.t.Helper()
	at, ok := w.survey().AtEnds(ends, false, 0)
	if !ok {
		w.t.Fatalf("no cut at %+v", ends)
	}
	w.takeStep(at)
}

// takeStep is stepTo for any cut.
func (w *graphWorld) takeStep(at cut.Cut) {
	w.t.Helper()
	turns := rand.New(rand.NewPCG(uint64(at.ID()), 0))
	for range 10_000 {
		v := w.survey()
		if step, _ := v.Agreed(); v.Shown() && step.ID() == at.ID() {
			return
		}
		id := keyspace.ShardID(turns.IntN(len(v)))
		switch n := turns.IntN(len(w.feeders[id]) + 2); {
		case n < len(w.feeders[id]):
			_, err := w.step(w.feeders[id][n])
			w.must(err)
		case !v[id].Merged || v[id].Step.ID() != at.ID():
			w.apply(id, &shard.Step{Generation: w.id, Cut: at})
		case turns.IntN(20) == 0:
			w.restart(id)
		}
		w.clock = w.clock.Add(50 * time.Millisecond)
	}
	w.t.Fatalf("the shards never show %+v", at)
}

// The points of the consistent job are always some seconds ahead of its cut. The ordinary one has only the cut's records, and is at rest.
func TestACutWithEventTimeHasTheRowsOfItsRecordsAlone(t *testing.T) {
	for name, stage := range timedStages {
		t.Run(name, func(t *testing.T) {
			write := func(w *graphWorld, round int64) {
				for i := range int64(20) {
					w.record(100_000 + 5000*round + 250*i)
				}
				w.flush()
			}
			consistent, ordinary, expires := worldsOf(t, name, stage)
			write(consistent, 0)
			for round := range int64(5) {
				before := consistent.survey()
				write(consistent, round+1)
				if expires {
					consistent.age()
				}
				consistent.stepTo(cut.Ends{Offsets: before[0].Offsets, Least: before.Least(), Offered: before.Offered()})
				write(ordinary, round)
				if expires {
					ordinary.hide()
				}
				ordinary.pass(time.Minute)
				wantSameRows(consistent, ordinary, round)
			}
		})
	}
}

// Each round begins with single records, as it does before a worker has heard of the ends.
func TestABacklogInBulkHasTheRowsOfAnOrdinaryJob(t *testing.T) {
	stages := maps.Clone(timedStages)
	stages["join"] = `{sources: [{as: a, topic: a, EVENTS}, {as: b, topic: b, EVENTS}], join: {type: left}, window: {global: true}, BOTH}`
	for name, stage := range stages {
		t.Run(name, func(t *testing.T) {
			consistent, ordinary, expires := worldsOf(t, name, stage)
			for round := range int64(4) {
				for i := range int64(40) {
					ordinary.record(100_000 + 5000*round + 125*i)
				}
				for i := range int64(40) {
					consistent.record(100_000 + 5000*round + 125*i)
					if i%10 == 5 {
						for source, end := range ordinary.offsets {
							consistent.worker.StampInBulk(source, end, crdt.MaxTime-1)
						}
					} else if i%10 == 9 {
						consistent.flush()
					}
				}
				ordinary.flush()
				v := consistent.survey()
				if !v.Least().Covers(cut.Cut{Offsets: v[0].Offsets}) {
					t.Fatalf("no records came in bulk: %+v", v.Least())
				}
				if expires {
					consistent.age()
					ordinary.hide()
				}
				consistent.stepTo(cut.Ends{Offsets: v[0].Offsets, Offered: v.Offered()})
				ordinary.pass(time.Minute)
				wantSameRows(consistent, ordinary, round)
			}
		})
	}
}

// worldsOf returns a consistent and an ordinary job that begin with a stage, and get the same records.
func worldsOf(t *testing.T, name, stage string) (consistent, ordinary *graphWorld, expires bool) {
	expires, life := strings.Contains(name, "ttl"), "retention: forever"
	if expires {
		life = "ttl: 6s"
	}
	file := inGraphs.Replace("name: a\n" + life + "\nstages: {x: " + stage + "}\n" +
		"sources: [{stage: x, key: [g], aggregates: {v: sum(v), n: count()}}]\nwindow: {global: true}\n")
	world := func(file string) *graphWorld {
		return &graphWorld{region: newRegion(t, 3, file, usualLimits), rng: rand.New(rand.NewPCG(1, 3))}
	}
	return world(file + "consistent: true"), world(file), expires
}

func wantSameRows(consistent, ordinary *graphWorld, round int64) {
	consistent.t.Helper()
	for _, stage := range []int{consistent.job.Last().Number, consistent.job.Queried(consistent.job.Last().Number).Number} {
		got, want := consistent.sorted(consistent.job.StageAt(stage), false), ordinary.sorted(ordinary.job.StageAt(stage), false)
		if !slices.Equal(got, want) || (round > 1 && len(want) == 0) {
			consistent.t.Fatalf("in round %d stage %d has\n%s\nin place of\n%s", round, stage, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func TestTheCurrentTimeDoesNotRunAheadOfACut(t *testing.T) {
	r := newRegion(t, 1, inGraphs.Replace(`name: a
consistent: true
stages:
  x: {sources: [{topic: a, EVENTS, SUMS}], window: {global: true}}
  c: {sources: [{clock: true}], select: {time: time}}
sources: [{stage: x, aggregates: {n: count()}}, {stage: c, aggregates: {now: max(time)}}]`), usualLimits)
	r.put(0, 100_000, 1, 1, 1)
	for _, tick := range []int64{99_000, 101_000} {
		r.write(1, tick, "a", string(plan.Tick(tick)))
	}
	r.flush()
	at, _ := r.survey().Latest()
	r.apply(0, &shard.Step{Generation: r.id, Cut: at})
	r.pass(time.Minute)
	w := &graphWorld{region: r}
	if got := strings.Join(w.sorted(r.job.Last(), false), ""); !strings.Contains(got, `"now":99000`) || r.survey().Newest() != 101_000 {
		t.Errorf("at %+v it shows %s", at, got)
	}
}
