package feeding

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// highestSums has the keys with the greatest sum of each window.
const highestSums = `retention: 4s
stages:
  x: {sources: [{topic: a, EVENTS, SUMS}], window: {hopping: 4s, every: 2s}}
  y: {sources: [{stage: x, aggregates: {v: max(v)}}]}
sources: [{as: a, stage: x}, {as: b, stage: y}]
join: {on: a.v == b.v}
select: {k: a.k}`

func TestSurpassedRowsAreFedOnlyOnceThePeakHasFallen(t *testing.T) {
	const keys, windows, intoJoin = 300, 2, 2
	r := newRegion(t, 1, "name: a\nallowed_lateness: 3s\n"+inGraphs.Replace(highestSums), usualLimits)
	for k := range keys {
		r.put(0, 100_000, k, 0, 1)
	}
	r.put(0, 104_000, -1, 0, 0)
	for _, step := range []struct{ add, best int }{{5, 1}, {-5, keys}, {1, 1}} {
		r.put(0, 100_000, 0, 0, step.add)
		r.pass(time.Minute)
		got := 0
		r.view(0, len(r.job.Stages)-1, func(snap *shard.Snapshot, g *shard.StageView) error {
			return snap.Rows(g, rows.Span{To: 104_000}, func(*rows.Row) error {
				got++
				return nil
			})
		})
		if stored := len(r.held(intoJoin)); got != windows*step.best || stored != got {
			t.Errorf("after adding %d the join stores %d rows and gives %d, want %d", step.add, stored, got, windows*step.best)
		}
	}
}

// Only the join reads the records' keys. It can't decode the second, so the last two records are late only for the maximum.
func TestARecordThatOnlyTheJoinCannotDecodeLosesNoTie(t *testing.T) {
	const source = "topic: a, format: json, time: {field: ts, unit: ms}, key_format: json, key_fields: {id: k}"
	r := newRegion(t, 1, `name: a
stages:
  y: {sources: [{`+source+`, key: [], aggregates: {v: max(v)}}], window: {tumbling: 4s}}
sources: [{as: a, `+source+`, key: [v]}, {as: b, stage: y, key: [v]}]
join: {}
window: {tumbling: 4s}
select: {id: a.id}`, usualLimits)
	if r.job.Stages[1].PeakFilterOf(0) == nil {
		t.Fatal("the join has no peak filter")
	}
	for input := range 2 {
		r.put(input, 1000, 1, 0, 5)
		r.offer(input, 9000, "no JSON", `{"ts":9000,"v":0}`)
		r.put(input, 1000, 2, 0, 6)
		r.put(input, 1000, 3, 0, 5)
		r.put(input, 9000, 4, 0, -1)
	}
	r.pass(time.Minute)
	if got := r.rowsIn(2); len(got) != 2 {
		t.Errorf("it gives %q, want the rows of 1 and 3", got)
	}
}
