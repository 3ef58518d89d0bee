package rows

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/record"
)

const (
	// maxTotalsBytes bounds a RunningTotals. Beyond it any keys are forgotten, which then cost one walk over their records.
	maxTotalsBytes = 8 << 20
	// totalRecords is the least number of records between two totals of a key. Keys with fewer have none.
	totalRecords = 32
	// totalBytes is about what a total takes besides its cells.
	totalBytes = 96
)

// RunningTotals remembers the unbounded frames of a plan.Over at some times of each key, so that a new record is not added to all earlier ones
// again. It is a cache, and holds for one series of states: whoever skips a change must begin with an empty one. A nil RunningTotals
// remembers nothing. It is not safe for concurrent use.
type RunningTotals struct {
	byKey  map[string][]total
	memory budget.Reservation
}

// NewRunningTotals returns totals that share memory with other caches. Clear must end their use.
func NewRunningTotals(memory budget.Memory) *RunningTotals {
	return &RunningTotals{memory: budget.In(memory)}
}

// Clear forgets all totals.
func (t *RunningTotals) Clear() {
	if t != nil {
		t.byKey = nil
		t.memory.Release()
	}
}

// reserve counts more bytes, if there is room for them.
func (t *RunningTotals) reserve(bytes int) bool {
	return t.memory.Bytes()+int64(bytes) <= maxTotalsBytes && t.memory.Grow(bytes)
}

// total has the aggregates of all records of a key before a time.
type total struct {
	time    int64
	records int
	cells   [][]byte // by frame; nil for a bounded one
	bytes   int
}

func sizeOfTotals(key string, list []total) int {
	size := len(key)
	for _, t := range list {
		size += t.bytes
	}
	return size
}

// take removes a key's totals, and returns them.
func (t *RunningTotals) take(key []byte) *keyTotals {
	if t == nil {
		return new(keyTotals)
	}
	list, ok := t.byKey[string(key)]
	if ok {
		t.memory.Shrink(sizeOfTotals(string(key), list))
		delete(t.byKey, string(key))
	}
	return &keyTotals{list: list}
}

// put gives back what take has returned.
func (t *RunningTotals) put(key []byte, k *keyTotals) {
	if t == nil || len(k.list) == 0 {
		return
	}
	if t.byKey == nil {
		t.byKey = map[string][]total{}
	}
	size := sizeOfTotals(string(key), k.list)
	fits := t.reserve(size)
	for other := range t.byKey {
		if fits {
			break
		}
		t.take([]byte(other))
		fits = t.reserve(size)
	}
	if fits {
		t.byKey[string(key)] = k.list
	}
}

// keyTotals are the totals of one key while a walk adds to them.
type keyTotals struct {
	list    []total      // by time
	cells   []*crdt.Cell // of all records that the walk has reached
	records int
	last    int64 // the time of the last of them
}

func (k *keyTotals) dropAfter(time int64) {
	k.list = slices.DeleteFunc(k.list, func(t total) bool { return t.time > time })
}

func (k *keyTotals) newest() total {
	if len(k.list) == 0 {
		return total{time: -far}
	}
	return k.list[len(k.list)-1]
}

// resume begins two walks at the newest total. The second one notes further totals.
func (k *keyTotals) resume(before, after *overWalk) {
	at := k.newest()
	before.begin(at.time)
	after.begin(at.time)
	after.noting = k
	k.records = at.records
	k.cells = make([]*crdt.Cell, len(after.frames))
	for i, f := range after.frames {
		if !f.Running() {
			continue
		}
		k.cells[i] = f.NewCell()
		if at.cells != nil {
			after.r.fail(k.cells[i].MergeEncoded(at.cells[i]))
			f.Resume(k.cells[i])
			before.frames[i].Resume(k.cells[i])
		}
	}
}

// add counts a walk's present record. Large cells get their totals further apart, so that encoding them costs no more than the walk.
func (k *keyTotals) add(w *overWalk) {
	time, newest := record.BundleTime(w.read[0].time), k.newest()
	if time > k.last && k.records-newest.records >= max(totalRecords, newest.bytes/256) {
		k.note(time)
	}
	for i, cell := range k.cells {
		if cell != nil {
			w.value(w.row, i).AddTo(cell)
		}
	}
	k.records++
	k.last = time
}

// note adds a total, and thins the others out: no gap is longer than the records after it, whose rows a change there corrects anyway.
func (k *keyTotals) note(time int64) {
	t := total{time: time, records: k.records, cells: make([][]byte, len(k.cells)), bytes: totalBytes}
	for i, cell := range k.cells {
		if cell != nil {
			t.cells[i] = cell.AppendTo(nil)
			t.bytes += len(t.cells[i])
		}
	}
	k.list = append(k.list, t)
	for i := len(k.list) - 2; i > 0; i-- {
		if k.list[i+1].records-k.list[i-1].records <= k.records-k.list[i+1].records {
			k.list = slices.Delete(k.list, i, i+1)
		}
	}
}
