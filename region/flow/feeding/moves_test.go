package feeding

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

func TestARowThatMovesIsNeverReadInBothItsSlots(t *testing.T) {
	const keys = 30
	l := usualLimits
	l.chunk = 1000
	r := newRegionOfRounds(t, 1, fileOf(table, `sources: [{as: a, stage: in}, {as: b, stage: in, where: k == 0}],
		join: {type: left, range: {of: a.v, from: b.g}}, select: {v: a.v}`), l)
	put := func(time int64, sign int) {
		for k := range keys {
			r.put(0, time, k, 0, sign*k)
		}
		r.flush()
	}
	put(1000, 1)
	r.pass(time.Minute)
	put(2000, -1)
	chunks := 0
	r.carry = func(_ keyspace.ShardID, f *shard.Feed, apply func()) error {
		apply()
		if f.More && f.Edge == 1 {
			chunks++
		}
		if got := r.rowsIn(1); got != nil && len(got) != keys {
			t.Errorf("for a while the join has %d rows", len(got))
		}
		return nil
	}
	r.pass(time.Minute)
	if got := r.rowsIn(1); chunks == 0 || len(got) != keys {
		t.Errorf("it has %d rows after %d chunks", len(got), chunks)
	}
}
