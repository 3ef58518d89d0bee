package over

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxPositionBytes bounds the rows of one position, which are sorted in memory.
const maxPositionBytes = 256 << 20

// sortedRow is a row of the input of a sorted plan.Over. Its time is its position.
type sortedRow struct {
	neighbour
	keys []crdt.Value // by plan.SortKey
	tie  int64        // its number among the rows of its position
	peer bool         // the row before it has the same keys
}

func (n *sortedRow) size() int {
	return int(unsafe.Sizeof(*n)) + len(n.Name) + rows.SizeOfValues(n.Values) + rows.SizeOfValues(n.args) + rows.SizeOfValues(n.keys)
}

// sortedQueue reads the rows of the present key in a range of positions, and numbers them from 0 in the order of a sorted plan.Over.
type sortedQueue struct {
	*overInput
	records rows.Scan
	unread  []rows.Kept // of the scan's last run
	held    []sortedRow
	first   int64 // the number of the first of them
}

// open starts again with the positions in [from, to).
func (q *sortedQueue) open(from, to int64) {
	*q = sortedQueue{overInput: q.overInput, records: q.in.Probe(0, from, to-1), held: q.held[:0]}
}

// at returns the row of a number, which is valid until the next open. It returns nil at the end and after an error.
func (q *sortedQueue) at(row int64) *sortedRow {
	for row >= q.first+int64(len(q.held)) {
		if !q.more() {
			return nil
		}
		q.readPosition()
	}
	if q.in.Err != nil {
		return nil
	}
	return &q.held[row-q.first]
}

// release drops the rows before a number.
func (q *sortedQueue) release(before int64) {
	q.held = q.held[before-q.first:]
	q.first = before
}

// between opens the queue, and yields its rows.
func (q *sortedQueue) between(from, to int64) iter.Seq[*sortedRow] {
	return func(yield func(*sortedRow) bool) {
		q.open(from, to)
		for n := q.at(0); n != nil && yield(n); n = q.at(q.first) {
			q.release(q.first + 1)
		}
	}
}

func (q *sortedQueue) more() bool {
	if len(q.unread) == 0 {
		q.unread = q.records.Next()
	}
	return len(q.unread) > 0
}

// readPosition adds all rows of the next position, since they are stored in the order of their names.
func (q *sortedQueue) readPosition() {
	had, size := len(q.held), 0
	for position := q.unread[0].Time; q.more() && q.unread[0].Time == position; q.unread = q.unread[1:] {
		n := q.take(&q.unread[0])
		keys := q.allocate(len(q.OrderBy))
		for i := range keys {
			if v, err := q.OrderBy[i].By.Eval(n.fields); err != nil {
				n.failure = cmp.Or(n.failure, err)
			} else {
				keys[i] = v
			}
		}
		q.held = append(q.held, sortedRow{neighbour: n, keys: keys})
		size += q.held[len(q.held)-1].size()
		if size > maxPositionBytes { // leaving these rows out would falsify the ranks and frames of the others
			q.in.Fail(fmt.Errorf("over.order_by: more than %d MiB of a partition's rows have the same first 6 bytes or 12 digits in %s: "+
				"begin ORDER BY with a more selective value, such as an id without its prefix, or partition further", maxPositionBytes>>20, q.OrderBy[0].By))
			q.unread = nil
			return
		}
	}
	run := q.held[had:]
	slices.SortFunc(run, func(a, b sortedRow) int { return q.compare(&a, &b) })
	for i := 1; i < len(run); i++ {
		run[i].tie = int64(i)
		run[i].peer = q.compareKeys(&run[i-1], &run[i]) == 0
	}
}

func (q *sortedQueue) compareKeys(a, b *sortedRow) int {
	order := cmp.Compare(a.Time, b.Time)
	for i := 0; i < len(a.keys) && order == 0; i++ {
		order = q.OrderBy[i].Compare(a.keys[i], b.keys[i])
	}
	return order
}

// compare is a total order that all regions share. Peers go by their events, but an update does not move a table's row among them.
func (q *sortedQueue) compare(a, b *sortedRow) int {
	order := q.compareKeys(a, b)
	if order == 0 && !q.likeTable {
		order = cmp.Or(cmp.Compare(a.Stamp.Time, b.Stamp.Time), cmp.Compare(a.Stamp.Offset, b.Stamp.Offset))
	}
	return cmp.Or(order, bytes.Compare(a.Name, b.Name))
}
