package feeding

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// sentRow is another job's row, which has the key k; or its sweep of the hours after k.
type sentRow struct{ k, hour, shard, epoch, revision int }

func (a sentRow) below(b sentRow) bool {
	return a.epoch < b.epoch || (a.epoch == b.epoch && a.revision < b.revision)
}

func (a sentRow) json(more string) string {
	return fmt.Sprintf(`{"window_end":"2026-03-01T0%d:00:00Z","shard":"%d/2","epoch":%d,"revision":%d,%s}`, a.hour, a.shard, a.epoch, a.revision, more)
}

// Rows and sweeps come in any order of ranks, as they do from the topics of two owners.
func TestStagesBehindAnotherJobFollowItsSweeps(t *testing.T) {
	const rowsOf = `format: json, table: true, envelope: rows, key: {k: key.k}`
	for seed, first := range []string{
		`{sources: [{topic: a, ` + rowsOf + `}], select: {g: v, v: v}}`,
		`{sources: [{as: a, topic: a, ` + rowsOf + `}, {as: b, topic: b, ` + rowsOf + `}], join: {type: left}, select: {g: b.v, v: a.v}}`,
	} {
		r, random := newRegion(t, 3, fileOf(first, byKey), tiny), rand.New(rand.NewPCG(uint64(seed), 1))
		if seed == 1 { // it voids nothing of the other input
			r.write(1, 1, "{}", sentRow{0, 9, 0, 99, 1}.json(`"retracted":true,"sweep":"2026-03-01T00:00:00Z"`))
		}
		highest, voided := map[int]sentRow{}, 0
		var sweeps []sentRow
		for step := range 150 {
			k := random.IntN(20)
			v := sentRow{k, 1 + k%5, k % 2, step/60 + random.IntN(2), random.IntN(6)}
			if step%8 == 7 {
				v.k = random.IntN(v.hour)
				sweeps = append(sweeps, v)
				r.write(0, 1, "{}", v.json(fmt.Sprintf(`"retracted":true,"sweep":"2026-03-01T0%d:00:00Z"`, v.k)))
			} else {
				if !v.below(highest[k]) {
					highest[k] = v
				}
				r.write(0, 1, fmt.Sprint(k), v.json(fmt.Sprintf(`"complete":true,"key":{"k":%d},"v":%d`, k, v.revision)))
			}
			if step%3 > 0 {
				continue
			}
			if step%45 == 0 {
				r.elect(0)
			}
			want := map[int]int{}
			for k, v := range highest {
				if !slices.ContainsFunc(sweeps, func(s sentRow) bool { return s.shard == v.shard && s.k < v.hour && v.hour <= s.hour && v.below(s) }) {
					want[k] = v.revision
				}
			}
			voided += len(highest) - len(want)
			r.pass(5 * time.Second)
			if got := r.valuesByKey(); !maps.Equal(got, want) {
				t.Fatalf("%s: after step %d the rows are\n%v, want\n%v", first, step, got, want)
			}
		}
		if r.check(); voided == 0 {
			t.Error("no row was void")
		}
	}
}

func (r *region) valuesByKey() map[int]int {
	values := map[int]int{}
	for _, id := range keyspace.Shards(len(r.machines)) {
		r.view(id, 1, func(snap *shard.Snapshot, g *shard.StageView) error {
			return snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
				values[int(row.KeyValues[0].Int())] = int(row.Values[1].Int())
				return nil
			})
		})
	}
	return values
}

// A job that is switched may gain or lose its stages, and its rows their shard.
func TestOnlyTheRankDecidesBetweenVersionsOfAnotherJobsRow(t *testing.T) {
	kinds := []string{`"shard":"0/2"`, `"complete":true`, `"shard":"0/2","retracted":true`}
	first := `{sources: [{topic: a, format: json, table: true, envelope: rows, key: {k: key.k}}], select: {g: v, v: v}}`
	r := newRegion(t, 1, fileOf(first, byKey), tiny)
	want := map[int]int{}
	for k := range len(kinds) * len(kinds) {
		older, newer := k/len(kinds), k%len(kinds)
		for revision, kind := range []int{older, newer} {
			r.write(0, 1, fmt.Sprint(k), fmt.Sprintf(`{"key":{"k":%d},"epoch":1,"revision":%d,"v":%[2]d,%s}`, k, revision, kinds[kind]))
		}
		if newer < 2 {
			want[k] = 1
		}
	}
	r.pass(5 * time.Second)
	if got := r.valuesByKey(); !maps.Equal(got, want) {
		t.Errorf("the rows are %v, want %v", got, want)
	}
}
