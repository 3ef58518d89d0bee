package stream

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/jepsen/oracle"
)

// Effect says that a record of a table sets its row from a time on.
type Effect struct {
	Record int
	Time   int64
}

// Effects returns when the records of a table take effect, in order. Each does so at its own time. A producer that writes again after a
// broker's crash can leave them out of order. Such a one also replaces what its partition has written of its row before, at the
// partition's greatest time so far.
func Effects(records []Record, version func(i int) (row int, time int64)) (effects []Effect) {
	type candidate struct {
		Effect
		row int
		own bool
	}
	partition := func(i int) oracle.Source {
		return oracle.Source{Region: records[i].Region, Partition: records[i].Partition}
	}
	var all []candidate
	greatest := map[oracle.Source]int64{}
	for i := range records {
		row, time := version(i)
		greatest[partition(i)] = max(greatest[partition(i)], time)
		all = append(all, candidate{Effect{i, time}, row, true}, candidate{Effect{i, greatest[partition(i)]}, row, false})
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.Time, b.Time) })
	holds := map[int]int{} // by row
	for _, c := range all {
		if held := holds[c.row]; c.own || (held < c.Record && partition(held) == partition(c.Record)) {
			holds[c.row] = c.Record
			effects = append(effects, c.Effect)
		}
	}
	return effects
}
