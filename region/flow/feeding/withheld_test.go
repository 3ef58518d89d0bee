package feeding

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// collected is a first stage with a list of each group's values, which three large ones take beyond its limit.
const collected = table + `, lists: {sources: [{stage: in, key: [g], aggregates: {v: "collect(v, 9)", n: count()}}]}`

var largeValue = strconv.Quote(strings.Repeat("x", 600_000))

// lacking returns on how many shards the last stage knows of withheld rows, and on how many it can't be read.
func (r *region) lacking() (know, blocked int) {
	for _, id := range keyspace.Shards(len(r.machines)) {
		g := r.generation(id).Result()
		if _, lacks := g.Lacks(crdt.MinTime); lacks {
			know++
		}
		if !g.Fed() {
			blocked++
		}
	}
	return know, blocked
}

func TestNoLaterStageGivesAWrongRowWhileOneIsWithheld(t *testing.T) {
	for name, c := range map[string]struct {
		last          string
		rows, blocked int // while one of three groups is withheld
	}{
		"a select goes on": {`sources: [{stage: lists, key: [g]}], select: {n: n}`, 2, 0},
		"a sum waits":      {`sources: [{stage: lists, aggregates: {n: sum(n)}}]`, 0, 3},
	} {
		for _, newLeaders := range []bool{false, true} {
			t.Run(fmt.Sprint(name, newLeaders), func(t *testing.T) {
				r := newRegion(t, 3, fileOf(collected, c.last), usualLimits)
				change := func(value any, keys ...int) {
					for _, k := range keys {
						r.put(0, 1000, k, k%3, value)
					}
					r.flush()
					for id := range keyspace.ShardID(3) {
						if newLeaders {
							r.restart(id)
						}
					}
					r.pass(time.Minute)
					r.check()
				}
				change(1, 0, 1, 2, 3, 4, 6, 7)
				whole := r.rowsIn(2)
				for _, step := range []func(){
					func() { change(largeValue, 0, 1, 3, 4, 6, 7); change(1, 0, 3, 6) }, // the first that was found recovers
					func() { change(2, 2) },
				} {
					step()
					if know, blocked := r.lacking(); know != 3 || blocked != c.blocked || len(r.rowsIn(2)) != c.rows {
						t.Fatalf("%d shards know, %d are blocked, and they have %q", know, blocked, r.rowsIn(2))
					}
				}
				change(1, 1, 4, 7)
				if know, blocked := r.lacking(); know+blocked > 0 || !slices.Equal(r.rowsIn(2), whole) {
					t.Errorf("afterwards %d shards know, %d are blocked, and they have %q, want %q", know, blocked, r.rowsIn(2), whole)
				}
			})
		}
	}
}

func TestEveryShardOfTheLastStageLearnsOfRowsThatAnEdgeWithholds(t *testing.T) {
	const first = `{sources: [{topic: a, ` + events + `, aggregates: {v: "topn(v, ts, 9)"}}], window: {global: true}}`
	file := fileOf(first+`, mid: {sources: [{stage: in, explode: v, key: [v], aggregates: {n: count()}}]}`, `sources: [{stage: mid}], select: {n: n}`)
	for _, inForce := range []uint32{format.Previous, format.Newest} {
		r := newRegionWith(t, shard.Config{Format: inForce}, 3, file, usualLimits)
		r.put(0, 2000, 7, 0, largeValue) // too long for a key
		r.pass(time.Minute)
		r.put(0, 2000, 8, 0, 1)
		r.pass(time.Minute)
		for _, id := range keyspace.Shards(3) {
			if limit, lacks := r.generation(id).Result().Lacks(crdt.MinTime); !lacks || limit != rows.RowCut {
				t.Errorf("in format %d shard %d knows of a limit: %t, %v", inForce, id, lacks, limit)
			}
		}
	}
}

func TestARowIsWithheldWhileSQLFailsForItFromTheRaiseOn(t *testing.T) {
	const sums = table + `, sums: {sources: [{stage: in, key: [g], aggregates: {v: sum(v)}}]`
	for name, c := range map[string]struct {
		first, last string
		blocked     int
	}{
		"a derived value": {sums + `, derive: {q: "div(6, v)"}}`, `sources: [{stage: sums, key: [g]}], select: {q: q}`, 0},
		"a later select":  {sums + `}`, `sources: [{stage: sums, key: [g]}], select: {q: "div(6, v)"}`, 0},
		"a later sum":     {sums + `, derive: {q: "div(6, v)"}}`, `sources: [{stage: sums, aggregates: {q: sum(q), n: count()}}]`, 3},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRegionWith(t, shard.Config{Format: format.Previous}, 3, fileOf(c.first, c.last+", nulls: sql"), usualLimits)
			expect := func(when string, know, blocked int) {
				t.Helper()
				r.flush()
				r.pass(time.Minute)
				if k, b := r.lacking(); k != know || b != blocked {
					t.Fatalf("%s %d shards know, %d are blocked, and they have %q", when, k, b, r.rowsIn(2))
				}
			}
			r.put(0, 1000, 1, 1, 2)
			r.put(0, 1000, 2, 2, 0)
			expect("before the raise", 0, 0)
			for id := range keyspace.ShardID(3) {
				r.apply(id, &shard.Raise{Format: format.Newest})
			}
			r.put(0, 2000, 3, 3, 0)
			expect("after the raise", 3, c.blocked)
			r.check()
			r.put(0, 3000, 2, 2, 3)
			r.put(0, 3000, 3, 3, 6)
			expect("after the correction", 0, 0)
			r.check()
		})
	}
}
