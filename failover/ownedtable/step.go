package ownedtable

import (
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// MaxStepKey bounds the keys of a Step: eight bytes followed by a client's key. Their rows never expire, so nothing more is
// put before them.
const MaxStepKey = MaxKey + 8

// Set is what a Step does to one row.
type Set struct {
	Key   []byte
	Value []byte // empty: the row is removed
}

func (o *Op) appendStep(b []byte) []byte {
	b = append(wire.AppendBytes(append(b, o.Table[:]...), o.Key), byte(o.Expect.Kind))
	if o.Expect.Kind == AtVersion {
		b = election.AppendEntryID(b, o.Expect.Version)
	}
	return wire.AppendList(b, o.Sets, func(s Set, b []byte) []byte { return wire.AppendBytes(wire.AppendBytes(b, s.Key), s.Value) })
}

func (r *reader) step(o *Op) {
	o.Table, o.Key = r.Take16(), r.optional(MaxStepKey)
	o.Expect.Kind = ExpectKind(r.Byte())
	switch o.Expect.Kind {
	case Anything, Absent:
	case AtVersion:
		o.Expect.Version = r.entryID()
	default:
		r.Fail("expectation %d of a step", o.Expect.Kind)
	}
	o.Sets = wire.List(&r.Reader, maxImage-1, func() Set { return Set{r.optional(MaxStepKey), r.optional(MaxValue)} }, nil)
}

// step changes all its rows, or none if the row at its key is not as expected. It has no session: a writer that got no
// answer reads that row. It never goes to the ledger: it is never acknowledged before it is confirmed, and the next owner
// recomputes it.
func (l *Log) step(op Op, at election.EntryID) Result {
	old, stored := l.row(rowKey(op.Table, op.Key))
	if !op.Expect.met(old, stored && old.live(l.head.Time)) {
		return Result{Code: CompareFailed, At: at}
	}
	for _, s := range op.Sets {
		if key := rowKey(op.Table, s.Key); len(s.Value) == 0 {
			l.remove(key, at)
		} else {
			l.change(key, Row{Version: at, Value: s.Value}.encode())
		}
	}
	return Result{Code: Applied, At: at}
}
