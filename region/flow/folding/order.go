package folding

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

// orderedBytes bounds the rows that are sorted in memory. It is below maxWaiting, where a step would wait for its own rows to be sent.
const orderedBytes = 64 << 20

// cutter decides which chunks go into one transaction.
//
// Steps follow each other in time, but within a step the rows stand by key. So for a sink that wants them in time order, a transaction takes
// whole steps, and sorts them.
type cutter struct {
	ordered     bool
	usual, most uint64 // bytes of a transaction; of one that is ordered
	head        *foldlog.Head
	from, end   foldlog.Position
	last        []byte // the key of the last row
	latest      int64  // the highest time of a row
	open        bool   // it has taken rows of the step that is not finished
	split       bool   // it ends within a step that is too large to be sorted as a whole
}

func (s *sender) cutter(v *foldlog.View) *cutter {
	ordered := slices.ContainsFunc(s.spec.Sinks, func(to sinks.Sink) bool { return sinks.TraitsOf(to).Ordered })
	return &cutter{ordered: ordered, usual: s.commitBytes, most: s.orderedBytes, head: &v.Head, from: s.at, end: s.at, latest: crdt.MinTime}
}

// more reports whether there is another chunk that the transaction may have room for.
func (c *cutter) more() bool {
	return c.end.Chunks < c.head.Written.Chunks && (c.ordered || c.end.Bytes-c.from.Bytes < c.usual)
}

// take reports whether the next chunk belongs to the transaction. After false the transaction is complete.
func (c *cutter) take(next *foldlog.Chunk) bool {
	if c.ordered && len(next.Rows) > 0 {
		size := c.end.Bytes - c.from.Bytes
		open := c.head.Open != nil && slices.ContainsFunc(next.Rows, func(r fold.Row) bool { return r.Time > c.head.Done.End })
		switch {
		case size >= c.usual && bytes.Compare(next.Rows[0].Key, c.last) < 0: // a step begins
			return false
		case open && !c.open && (size > 0 || c.head.Written.Bytes-c.from.Bytes < c.most):
			return false
		case size >= c.most:
			c.split = c.split || slices.ContainsFunc(next.Rows, func(r fold.Row) bool { return r.Time < c.latest })
			return false
		}
		c.last, c.open, c.split = next.Rows[len(next.Rows)-1].Key, c.open || open, c.open || open
		c.latest = max(c.latest, slices.MaxFunc(next.Rows, fold.CompareRows).Time)
	}
	c.end = next.End
	return true
}

// sort puts a transaction's rows into the order that the sink wants. A key's rows of one time keep theirs.
func (c *cutter) sort(batch []rows.Row) {
	if c.ordered {
		slices.SortStableFunc(batch, func(a, b rows.Row) int { return cmp.Compare(a.End, b.End) })
	}
}
