package feeding

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"
)

const databaseTable = `format: json, table: true, envelope: debezium, time: $timestamp, key: [k]`

// changeAt returns a change of one of the two tables that a topic has. Its time is its LSN.
func changeAt(op string, table, k, lsn int) string {
	return fmt.Sprintf(`{"op":%q,"after":{"k":%d,"g":0,"v":%d},"source":{"table":"t%d","lsn":%[3]d}}`, op, k, lsn, table)
}

// Changes come late, as they do from another partition, and truncates come twice.
func TestStagesBehindATableFollowItsTruncates(t *testing.T) {
	for seed, first := range []string{
		`{sources: [{topic: a, ` + databaseTable + `}], select: {g: g, v: v}}`,
		`{sources: [{as: a, topic: a, ` + databaseTable + `}, {as: b, topic: b, ` + databaseTable + `}], join: {type: left}, select: {g: b.v, v: a.v}}`,
	} {
		for _, shards := range []int{1, 3} {
			r, random := newRegion(t, shards, fileOf(first, byKey), tiny), rand.New(rand.NewPCG(uint64(seed), 2))
			if seed == 1 { // it deletes nothing of the other input
				r.write(1, 1, "{}", changeAt("t", 0, 0, 1e6))
			}
			last, truncated, deleted := map[int]int{}, [2]int{}, 0
			for step := 1; step <= 120; step++ {
				k, lsn := random.IntN(20), 10*step
				if step > 30 && step%8 == 0 {
					if truncated[k%2] > 0 {
						r.write(0, int64(lsn), "{}", changeAt("t", k%2, 0, 5))
						r.pass(5 * time.Second)
					}
					truncated[k%2] = lsn
					r.write(0, int64(lsn), "{}", changeAt("t", k%2, 0, lsn))
				} else {
					last[k] = max(last[k], lsn-1-10*random.IntN(4), 1)
					r.write(0, int64(lsn), fmt.Sprint(k), changeAt("u", k%2, k, last[k]))
				}
				if step%3 > 0 {
					continue
				}
				if step%45 == 0 {
					r.restart(0)
				}
				want := maps.Clone(last)
				maps.DeleteFunc(want, func(k, lsn int) bool { return lsn < truncated[k%2] })
				deleted += len(last) - len(want)
				r.pass(5 * time.Second)
				if got := r.valuesByKey(); !maps.Equal(got, want) {
					t.Fatalf("%s: after step %d on %d shards the rows are\n%v, want\n%v", first, step, shards, got, want)
				}
			}
			if r.check(); deleted == 0 {
				t.Error("no row was deleted")
			}
		}
	}
}

func TestALateTruncateCorrectsTheLookupsFromItsTimeOn(t *testing.T) {
	for _, c := range []struct{ restarts, besideEvent bool }{{}, {restarts: true}, {besideEvent: true}} {
		lookup := joinOf(events, databaseTable, "join: {lookup: b}")
		r := newRegion(t, 2, fileOf(lookup, `sources: [{stage: in, key: [k], aggregates: {n: count(), again: count()}}], window: {global: true}`), tiny)
		for k := range 4 {
			r.write(1, 1000, fmt.Sprint(k), changeAt("c", k%2, k, 10+k))
		}
		r.write(1, 60_000, "9", changeAt("c", 1, 9, 90))
		for _, at := range []int64{2000, 4000, 6000, 8000, 60_000} {
			for k := range 4 {
				r.put(0, at, k, 0, 1)
			}
		}
		r.pass(5 * time.Second)
		before := r.valuesByKey()
		r.write(1, 3000, "{}", changeAt("t", 0, 0, 20))
		r.write(1, 7000, "0", changeAt("c", 0, 0, 30))
		if c.besideEvent { // its slot comes before the truncate's in the command. It has no partner
			for k := 10; k < 20; k++ {
				r.put(0, 60_000, k, 0, 1)
			}
		}
		if r.flush(); c.restarts {
			r.restart(0)
		}
		r.pass(5 * time.Second)
		want := map[int]int{0: before[0] - 2, 1: before[1], 2: 1, 3: before[3]}
		if got := r.valuesByKey(); before[2] < 4 || !maps.Equal(got, want) {
			t.Errorf("%+v: the counts were %v, and are %v; want %v", c, before, got, want)
		}
		r.check()
	}
}
