package shard

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/processor/rows"
)

// sliceStep is what a read takes of Options.Memory at a time. It may hold that much without asking, so it never waits and is never refused.
const sliceStep = 256 << 10

// slicedRows is Rows for hopping and cumulative windows. A query reads all shards at once, so each may take only its part of the memory.
func (s *Snapshot) slicedRows(g *StageView, span rows.Span, each func(*rows.Row) error) (err error) {
	span = s.shardSpan(g, span)
	from, to := rows.SlotTimes(g.Spec.Window, span)
	var origins []rows.Cursor
	for _, c := range g.copies() {
		it, failed := s.view.Iter(c, from, to)
		if failed != nil {
			return fmt.Errorf("read the rows of job %s: %w", g.Name, failed)
		}
		defer func() { err = cmp.Or(err, it.Close()) }()
		origins = append(origins, it)
	}
	var taken int64
	defer func() { s.memory.Give(taken) }()
	fits := func(bytes int) bool {
		for int64(bytes) > taken+sliceStep {
			if taken >= s.memory.Most()/int64(g.Shards.Count) || s.memory.Take(sliceStep) != nil {
				return false
			}
			taken += sliceStep
		}
		return true
	}
	return rows.NewMaker(g.Spec).RowsWithin(span, origins, fits, g.setComplete(each))
}
