package over

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// timeQueue reads the records of the present key up to the end of the present window, in the order of compareNeighbours.
type timeQueue struct {
	*overInput
	records rows.Scan
	ended   bool        // records has given all
	read    []neighbour // from the present record on
	sorted  int         // how many of them are in their final order
}

func compareNeighbours(a, b *neighbour) int {
	if a.micros != b.micros {
		return cmp.Compare(a.micros, b.micros)
	}
	return cmp.Or(crdt.Compare(a.order, b.order), cmp.Compare(a.Stamp.Offset, b.Stamp.Offset), bytes.Compare(a.Name, b.Name))
}

// open starts again at a time.
func (q *timeQueue) open(time int64) {
	*q = timeQueue{overInput: q.overInput, records: q.in.Scan(0, time, min(q.in.End, rows.Far)-1), read: q.read[:0]}
}

// hasAhead reads up to the record that is so many after the present one, and reports whether there is one. Bundles mix the records of
// their times, so these are in order only once a later bundle has begun.
func (q *timeQueue) hasAhead(n int) bool {
	for n >= q.sorted && !q.ended {
		run := q.records.Next()
		q.ended = len(run) == 0
		whole := q.sorted
		for i := range run {
			if last := len(q.read) - 1; last >= 0 && record.BundleTime(run[i].Time) > q.read[last].Time {
				whole = len(q.read)
			}
			q.read = append(q.read, q.take(&run[i]))
		}
		if q.ended {
			whole = len(q.read)
		}
		slices.SortFunc(q.read[q.sorted:whole], func(a, b neighbour) int { return compareNeighbours(&a, &b) })
		q.sorted = whole
	}
	return n < q.sorted && q.in.Err == nil
}

// pop leaves the present record behind.
func (q *timeQueue) pop() {
	q.read = q.read[1:]
	q.sorted--
}
