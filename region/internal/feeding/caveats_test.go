package feeding

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestEveryShardOfTheLastStageLearnsWhatALimitHasCut(t *testing.T) {
	const first = `{sources: [{topic: a, ` + events + `, aggregates: {v: "topn(v, ts, 9)"}}], window: {global: true}}`
	r := filled(t, fileOf(first+`, mid: {sources: [{stage: in, explode: v, key: [v], aggregates: {n: count()}}]}`, `sources: [{stage: mid}], select: {n: n}`), usualLimits)
	for i, want := range [][]rows.Caveat{nil, {rows.RowCut}, {rows.ListCut, rows.RowCut}} {
		for _, id := range keyspace.Shards(3) {
			if got := r.generation(id).Result().Inherited().After(crdt.MinTime); !slices.Equal(got, want) {
				t.Errorf("after %d large values shard %d knows %q, want %q", i, id, got, want)
			}
		}
		r.put(0, 2000, 7, 0, strconv.Quote(strings.Repeat("x", 600_000))) // too long for a key
		r.pass(2 * time.Second)
	}
}
