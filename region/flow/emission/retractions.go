package emission

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxRetracted bounds the retractions that a runner remembers.
const maxRetracted = 1 << 12

// retractions is what a runner has retracted under its epoch, so that it retracts no version twice. Nil has nothing.
type retractions struct {
	revisions map[rowID]uint64
	most      int
	after     int64 // the window end up to which none are remembered
}

func newRetractions(most int) *retractions {
	return &retractions{revisions: map[rowID]uint64{}, most: most, after: crdt.MinTime}
}

// rowID names a row of a generation: its window's bounds, and a hash of the JSON of its key.
type rowID struct {
	start, end int64
	key        [8]byte
}

func idOf(stage *plan.Stage, row *rows.Row) rowID {
	return rowID{start: row.Start, end: row.End, key: hashKey(rows.NewJSON(stage).AppendKey(nil, row.KeyValues))}
}

// add remembers a retraction. Where there are too many, those of the earliest windows go.
func (t *retractions) add(row rowID, revision uint64) {
	last, known := t.revisions[row]
	if !known && len(t.revisions) >= t.most && row.end > t.after {
		t.evict()
	}
	if row.end > t.after {
		t.revisions[row] = max(last, revision)
	}
}

// evict drops the rows of the earlier half, and all others of the last window of it.
func (t *retractions) evict() {
	ends := make([]int64, 0, len(t.revisions))
	for row := range t.revisions {
		ends = append(ends, row.end)
	}
	slices.Sort(ends)
	t.after = ends[(len(ends)-1)/2]
	maps.DeleteFunc(t.revisions, func(row rowID, _ uint64) bool { return row.end <= t.after })
}

// has reports whether a row was retracted at this revision or a higher one.
func (t *retractions) has(row rowID, revision uint64) bool {
	if t == nil {
		return false
	}
	last, known := t.revisions[row]
	return known && revision <= last
}
