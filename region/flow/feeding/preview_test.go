package feeding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	finalSink = "\nemit: {from: owner, sinks: [{kafka: {topic: out}}]}"
	earlySink = "\nemit: {from: owner, sinks: [{kafka: {topic: out, early: true}}]}"
)

// afterWindows are jobs whose last stage reads windows, of which some stay open.
var afterWindows = map[string]string{
	"a join with a table": `{tumbling: 10s}}
sources: [{as: a, stage: x, key: [k]}, {as: b, topic: b, TABLE}]
window: {global: true}
join: {type: full}
BOTH`,
	"a total of two windows": `{hopping: 6s, every: 2s}}
  y: {sources: [{stage: x, key: [g], aggregates: {v: max(v)}}], window: {tumbling: 10s}}
sources: [{stage: y, key: [g], aggregates: {v: min(v), n: count()}}]
window: {global: true}`,
	"a running total": `{tumbling: 2s}}
sources: [{stage: x, key: [k]}]
over: {values: {s: sum(v)}}
select: {s: s}`,
	"a total of sessions": `{session: 2s}}
sources: [{stage: x, aggregates: {n: count()}}]
window: {global: true}`,
	"windows of sessions": `{session: 2s}}
sources: [{stage: x, key: [g], aggregates: {n: count()}}]
window: {tumbling: 4s}`,
	"overlapping windows": `{hopping: 6s, every: 2s}}
sources: [{stage: x, key: [g], aggregates: {v: max(v)}}]`,
}

func fileAfterWindows(rest string) string {
	return inGraphs.Replace("name: a\nretention: forever\nstages:\n  x: {sources: [{topic: a, EVENTS, SUMS}], window: " + rest)
}

func newAfterWindows(t *testing.T, rest string) *graphWorld {
	return &graphWorld{region: newRegion(t, 3, fileAfterWindows(rest), usualLimits), rng: rand.New(rand.NewPCG(1, 3))}
}

// fill writes the records of 13 seconds from a time on, and lets the feeders work.
func (w *graphWorld) fill(from int64) traffic {
	for i := range int64(52) {
		w.record(from + 250*i)
	}
	return w.pass(time.Minute)
}

// settle restarts all shards, which starts the feeders that they now have. The second time is for those that the first ones have woken.
func (w *graphWorld) settle() {
	for range 2 {
		for _, id := range keyspace.Shards(len(w.machines)) {
			w.restart(id)
		}
		w.pass(5 * time.Second)
	}
}

// sorted returns the rows of a stage on all shards. With final, it leaves out those of open windows.
func (w *graphWorld) sorted(stage *plan.Stage, final bool) (all []string) {
	for _, id := range keyspace.Shards(len(w.machines)) {
		w.view(id, stage.Number, func(snap *shard.Snapshot, g *shard.StageView) error {
			if !g.Fed() {
				return fmt.Errorf("stage %d of shard %d is not fed", stage.Number, id)
			}
			return snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
				if !final || row.Complete || row.Global() {
					all = append(all, w.text(row))
				}
				return nil
			})
		})
	}
	slices.Sort(all)
	return all
}

// compareQuery demands that a query has the rows of a run, which closes all windows. It skips a job that drops old ones.
func (w *graphWorld) compareQuery() {
	w.t.Helper()
	if w.job.Retention != plan.Forever {
		return
	}
	got, want := w.sorted(w.generation(0).Result().ForQueries().Spec, false), lists.Map(w.run(), w.text)
	if slices.Sort(want); !slices.Equal(got, want) {
		w.t.Fatalf("a query has\n%s\nin place of\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestQueriesHaveOpenWindowsWithAnySinks(t *testing.T) {
	for name, rest := range afterWindows {
		t.Run(name, func(t *testing.T) {
			for _, sink := range []string{"", earlySink, finalSink} {
				w := newAfterWindows(t, rest+sink)
				w.fill(100_000)
				if sink == finalSink {
					w.apply(1, shard.FirstQuery(w.id))
					w.settle()
				}
				w.compareQuery()
				w.fill(113_000)
				w.compareQuery()
			}
		})
	}
}

func TestOpenWindowsCostNothingBeforeAQueryAndReachNoSink(t *testing.T) {
	for name, rest := range afterWindows {
		t.Run(name, func(t *testing.T) {
			w, unread := newAfterWindows(t, rest+finalSink), newAfterWindows(t, rest+finalSink)
			w.fill(100_000)
			unread.fill(100_000)
			for _, preview := range w.job.Previews() {
				if held := w.held(preview.Number); len(held) > 0 {
					t.Errorf("before any query a preview has %d slots", len(held))
				}
			}
			w.apply(1, shard.FirstQuery(w.id))
			w.settle()
			w.fill(113_000)
			unread.fill(113_000)
			last := w.job.Last()
			if got, want := w.sorted(last, true), unread.sorted(last, true); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("sinks get\n%s\nin place of\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}

func TestAnEarlySinkReplacesThePreviewsWhileTheJobHasIt(t *testing.T) {
	rest := afterWindows["a join with a table"]
	w := newAfterWindows(t, rest)
	w.fill(100_000)
	for i, sink := range []string{earlySink, finalSink} {
		for _, id := range keyspace.Shards(3) {
			w.apply(id, &shard.UpdateGeneration{ID: w.id, Meaning: w.job.Meaning(), File: []byte(fileAfterWindows(rest + sink))})
		}
		w.settle()
		w.fill(113_000 + 13_000*int64(i))
		w.compareQuery()
		if slots := len(w.held(len(w.job.AllEdges()))); (slots == 0) != (sink == earlySink) {
			t.Errorf("with %q the last preview has %d slots", sink, slots)
		}
	}
}

func TestAChangedJobIsReadyForQueriesIfTheRunningOneGetsThem(t *testing.T) {
	file := afterWindows["a join with a table"] + finalSink
	w := newAfterWindows(t, file)
	w.apply(0, shard.FirstQuery(w.id))
	next := w.id
	next[15]++
	for id, want := range []bool{true, false} {
		w.apply(keyspace.ShardID(id), &shard.AddGeneration{ID: next, Name: "a", File: w.job.File, Meaning: w.job.Meaning(), Pinned: job.PinsOf(w.job)})
		if got := w.machines[id].State().Generation(next).Queried(); got != want {
			t.Errorf("shard %d works for queries: %v", id, got)
		}
	}
}
