package feeding

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	appends = ", emit: {sinks: [{kafka: {topic: out, form: append, corrections: append}}]}"
	// byGroup keeps the first record of each k and g.
	byGroup = `{sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: [k, g], aggregates: {v: first(v)}}], window: {global: true}}`
)

func TestTheAggregatesOfOneGroupShareAShard(t *testing.T) {
	const counts = `key: [k, g], aggregates: {n: count()}}], window: {tumbling: 1s}, keep_order: [g]`
	const ofTopic = `{name: a, sources: [{topic: a, format: json, time: {field: ts, unit: ms}, `
	for name, c := range map[string]struct {
		file  string
		stage int
	}{
		"of a topic":           {ofTopic + counts + "}", 0},
		"without duplicates":   {ofTopic + "unique: v, " + counts + "}", 0},
		"of a stage":           {fileOf(`{sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: [k, g]}], select: {v: v}}`, "sources: [{stage: in, "+counts), 1},
		"before a last select": {fileOf(byGroup, "sources: [{stage: in}], select: {h: g}, keep_order: [h]"), 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRegion(t, 4, c.file, usualLimits)
			for k := range 100 {
				r.put(0, 1000, k, k%10, k)
			}
			r.put(0, 60_000, 0, 0, -1)
			r.pass(time.Minute)
			shardOf, count := map[int64]keyspace.ShardID{}, 0
			for _, id := range keyspace.Shards(4) {
				r.view(id, c.stage, func(snap *shard.Snapshot, g *shard.StageView) error {
					return snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
						group := row.KeyValues[1].Int()
						if other, seen := shardOf[group]; seen && other != id {
							t.Errorf("group %d is on the shards %d and %d", group, other, id)
						}
						shardOf[group] = id
						count++
						return nil
					})
				})
			}
			if count < 100 {
				t.Errorf("there are %d rows", count)
			}
			r.check()
		})
	}
}

func TestRowsThatATopicGetsAtOnceAreNotReadBetweenTheChunksOfARound(t *testing.T) {
	const manyRows = 3000 // too many for a command to feed them inline
	l := usualLimits
	l.chunk = 50_000
	r := newRegion(t, 1, fileOf(byGroup, "sources: [{stage: in}], select: {g: g}, keep_order: [g]"+appends), l)
	r.pass(time.Minute)
	for k := range manyRows {
		r.put(0, int64(1000+k), -k, 0, k)
	}
	var seen []int
	r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
		apply()
		seen = append(seen, len(r.rowsIn(1)))
		return nil
	}
	r.pass(time.Minute)
	if len(seen) < 3 || !slices.Contains(seen, manyRows) || slices.ContainsFunc(seen, func(n int) bool { return n > 0 && n < manyRows }) {
		t.Errorf("after each Feed the stage has so many rows: %v", seen)
	}
}
