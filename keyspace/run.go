package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// run is slots of one time in ascending order of their tails, each once. It never changes. Its summands hold no pointers,
// so the garbage collector does not scan them.
type run struct {
	data     []byte // the tail and the encoded cell of each summand
	summands []summand
	spans    []indexSpan // by summand; nil in the run of one command,
	index    uint64      // which has this applied index

	lent      [][]byte // nil, or the cells by summand, in their command's memory. Then data has only the tails
	lentBytes int

	value []byte // nil, or the cell of all summands, as in a folder. Then data has only the tails too
}

// wideCell is the mean size from which cells cost more to copy than to point to.
const wideCell = 256

// summand locates the sum of what some commands added to a slot: where its tail begins in the run's data, and in the lowest 16 bits how long
// that is. The cell follows, up to the next summand.
type summand uint64

// replacing is the bit of a summand that takes the place of what older ones hold of its slot.
const replacing summand = 1 << 63

func summandAt(start, tail int) summand { return summand(start)<<16 | summand(tail) }

func (s summand) tail() int { return int(s &^ replacing >> 16) }
func (s summand) cell() int { return s.tail() + int(uint16(s)) }

// indexSpan has the applied indexes of the first and the last command in a summand.
type indexSpan struct{ lo, hi uint64 }

// summandBytes is the size of a summand with the span that a merge gives it, and runBytes that of a run without any.
const summandBytes, runBytes = 24, 136

// runOf returns the longest run that some deltas of a command begin with. flag is 0 or replacing.
func runOf(deltas []crdt.Delta, w *Writes, flag summand) run {
	n, tails, cells := 0, 0, 0
	for ; n < len(deltas) && (n == 0 || ascends(deltas[n-1].Slot, deltas[n].Slot)); n++ {
		tails += len(deltas[n].Slot.Key) + classSize
		cells += len(deltas[n].Cell)
	}
	r := run{summands: make([]summand, n), index: w.Index}
	if w.LendsCells && cells >= n*wideCell {
		r.lent = make([][]byte, n)
		r.lentBytes = cells
	}
	r.data = make([]byte, 0, tails+cells-r.lentBytes)
	for i := range r.summands {
		tail := len(r.data)
		r.data = appendTail(r.data, deltas[i].Slot)
		r.summands[i] = summandAt(tail, len(r.data)-tail) | flag
		if r.lent != nil {
			r.lent[i] = slices.Clip(deltas[i].Cell)
		} else {
			r.data = append(r.data, deltas[i].Cell...)
		}
	}
	return r
}

// ascends reports whether b has the time of a, and a tail that is known to be greater.
func ascends(a, b crdt.Slot) bool {
	if a.Time != b.Time {
		return false
	}
	n := min(len(a.Key), len(b.Key))
	if order := bytes.Compare(a.Key[:n], b.Key[:n]); order != 0 {
		return order < 0
	}
	return len(a.Key) == len(b.Key) && a.Class < b.Class
}

func (r *run) size() int64 {
	return int64(runBytes + len(r.data) + r.lentBytes + summandBytes*len(r.summands))
}

func (r *run) tail(i int) []byte { return r.data[r.summands[i].tail():r.summands[i].cell()] }

func (r *run) operand(i int) operand {
	s := indexSpan{r.index, r.index}
	if r.spans != nil {
		s = r.spans[i]
	}
	return operand{lo: s.lo, hi: s.hi, cell: r.cell(i), replaces: r.summands[i]&replacing != 0}
}

func (r *run) cell(i int) []byte {
	if r.lent != nil {
		return r.lent[i]
	}
	if r.value != nil {
		return r.value
	}
	end := len(r.data)
	if i+1 < len(r.summands) {
		end = r.summands[i+1].tail()
	}
	return r.data[r.summands[i].cell():end:end]
}

// search returns the number of the first summand whose tail is at or above tail.
func (r *run) search(tail []byte) int {
	return sort.Search(len(r.summands), func(i int) bool { return bytes.Compare(r.tail(i), tail) >= 0 })
}

// place returns the number of the summand that has a tail, or -1.
func (r *run) place(tail []byte) int {
	if i := r.search(tail); i < len(r.summands) && bytes.Equal(r.tail(i), tail) {
		return i
	}
	return -1
}

// timeTable is what a memtable holds of one copy's slots of one time: a run for each command, until a reader merges them. A
// command's slots are already sorted, so adding one costs a copy and no look-up. Frozen memtables may share a timeTable.
type timeTable struct {
	bytes int64
	read  atomic.Bool // a view has read it

	mu   sync.Mutex // guards runs once the memtable is frozen; their elements are never written to then
	runs []run      // oldest first
}

func (tt *timeTable) all() []run {
	tt.mu.Lock()
	defer tt.mu.Unlock()
	return tt.runs
}

func (tt *timeTable) noteRead() {
	if !tt.read.Load() { // readers on several cores share it
		tt.read.Store(true)
	}
}

// merged returns all of a frozen timeTable as one run.
func (tt *timeTable) merged() (run, error) {
	tt.mu.Lock()
	defer tt.mu.Unlock()
	if len(tt.runs) > 1 {
		r, err := mergeRuns(tt.runs)
		if err != nil {
			return run{}, err
		}
		tt.runs = []run{r}
	}
	return tt.runs[0], nil
}

// size returns that of all runs of a frozen timeTable.
func (tt *timeTable) size() (all int64) {
	for _, r := range tt.all() {
		all += r.size()
	}
	return all
}

// mergedSize estimates the size of a frozen timeTable's runs once they are merged, from how many of them have the slots of a sample.
// Merging them to find out would be in vain for an ingestion, which merges them as it writes.
func (tt *timeTable) mergedSize() int64 {
	const mostSamples, comparisonsOfASearch = 32, 8
	runs, summands := tt.all(), 0
	for i := range runs {
		summands += len(runs[i].summands)
	}
	samples := min(max(summands/(comparisonsOfASearch*len(runs)), 1), mostSamples)
	var share float64
	for sample := range samples {
		from, at := 0, (2*sample+1)*summands/(2*samples)
		for ; at >= len(runs[from].summands); from++ {
			at -= len(runs[from].summands)
		}
		tail := runs[from].tail(at)
		share += 1 / float64(lists.Count(runs, func(r run) bool { return r.place(tail) >= 0 }))
	}
	return int64(float64(tt.size()) * share / float64(samples))
}

// find returns the sum of a slot in a frozen timeTable. It merges no runs: a read of one slot does not pay for all others.
func (tt *timeTable) find(tail []byte) (o operand, ok bool, err error) {
	tt.noteRead()
	var sum adder
	for _, r := range tt.all() {
		if i := r.place(tail); i >= 0 {
			if err := sum.add(r.operand(i)); err != nil {
				return o, false, err
			}
		}
	}
	o = sum.result()
	o.cell = bytes.Clone(o.cell)
	return o, sum.parts > 0, nil
}

// adder sums the operands of a slot, oldest first, and is then reused for the next slot.
type adder struct {
	parts int
	first operand
	hi    uint64
	sum   crdt.Sum // from the second part on
}

func (a *adder) add(o operand) error {
	a.hi = o.hi
	a.parts++
	switch {
	case o.replaces || a.parts == 2 && a.first.deletes():
		a.parts, a.first = 1, o
		a.first.replaces = true
		return nil
	case a.parts == 1:
		a.first = o
		return nil
	case a.parts == 2:
		a.sum.Reset(a.first.cell)
	}
	if err := a.sum.Add(o.cell); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return nil
}

// result returns the sum. Its cell must not be changed, and is valid until the next slot.
func (a *adder) result() operand {
	o := a.first
	o.hi = a.hi
	if a.parts > 1 {
		o.cell = a.sum.Encoded()
	}
	return o
}

// mergeRuns returns one run that is equivalent to several, which are given oldest first.
func mergeRuns(runs []run) (run, error) {
	size, count := 0, 0
	for i := range runs {
		size += len(runs[i].data) + runs[i].lentBytes
		count += len(runs[i].summands)
	}
	out := run{data: make([]byte, 0, size), summands: make([]summand, 0, count), spans: make([]indexSpan, 0, count)}
	err := eachSum(runs, func(tail []byte, o operand) error {
		at := summandAt(len(out.data), len(tail))
		if o.replaces {
			at |= replacing
		}
		out.summands = append(out.summands, at)
		out.spans = append(out.spans, indexSpan{o.lo, o.hi})
		out.data = append(append(out.data, tail...), o.cell...)
		return nil
	})
	if err != nil {
		return run{}, err
	}
	if 2*len(out.summands) < count { // the runs had most slots in common
		out = run{data: slices.Clone(out.data), summands: slices.Clone(out.summands), spans: slices.Clone(out.spans)}
	}
	return out, nil
}

// eachSum calls visit with the sum of each slot of some runs, which are given oldest first. A cell is valid only during its call.
func eachSum(runs []run, visit func(tail []byte, o operand) error) error {
	var sum adder
	for next := newTournament(runs); !next.first().done; {
		slot := *next.first()
		sum.parts = 0
		for h := &slot; !h.done && h.rank == slot.rank && bytes.Equal(h.tail, slot.tail); h = next.first() {
			if err := sum.add(next.take()); err != nil {
				return fmt.Errorf("merge an update into a state entry: %w", err)
			}
		}
		if err := visit(slot.tail, sum.result()); err != nil {
			return err
		}
	}
	return nil
}
