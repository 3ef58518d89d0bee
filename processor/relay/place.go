package relay

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// place sets the slot and the values that the fields give, and returns the slot's shard.
func (r *Relay) place(row *rows.Row, rank int) keyspace.ShardID {
	key, at := r.evaluation.Key, row.Time
	shardKey := len(key)
	if r.keeper != nil {
		key = r.tracer.lead(record.Open(key))
		key = r.tracer.end(record.AppendRank(r.appendName(key, row), rank))
		if r.keys.ByGroup {
			key = record.AppendGroup(key, r.keeper.columnsOf(key[:shardKey], r.evaluation.Args), r.keeper.order.By)
		}
		key = record.Close(key)
	}
	if shardKey == 0 && !r.joins {
		shardKey = len(key)
	}
	r.forms = r.forms[:0]
	for _, i := range r.sums {
		r.forms = append(r.forms, formOf(r.evaluation.Args[i]))
	}
	r.evaluation.Key = keyspace.AppendPart(key, r.from, r.forms...)
	if r.inherits {
		at = row.End - 1
	}
	if r.input.ByStart {
		at = row.Start
	}
	c := &r.given
	c.Slot.Time, c.Slot.Class, _ = r.window.Place(at, crdt.MinTime)
	c.Slot.Key, c.Values = r.evaluation.Key, r.evaluation.Args
	if r.keys.BySource || r.keys.ByGroup || r.keys.ByIdentity || r.keys.Placed != 0 {
		return keyspace.ShardOf(r.keys.ShardKey(c.Slot.Key), len(r.added.of))
	}
	return keyspace.ShardOf(key[:shardKey], len(r.added.of))
}

func (r *Relay) appendName(key []byte, row *rows.Row) []byte {
	switch {
	case r.meets && r.keys.BySource:
		_, name := record.Cut(row.Key)
		return record.AppendUnited(key, r.input.Index, name)
	case r.meets:
		key = record.AppendHead(key, r.input.Index, r.timeOf(row))
	case r.holdsKey:
		return record.AppendOfKey(key, row.Key)
	case r.named:
		_, name := record.Cut(row.Key)
		return append(key, name...)
	}
	return record.AppendOfWindow(key, row.Start, row.End, row.Key)
}

// timeOf returns the time or the position by which a join finds a row. One of a global stage has none, like a table's.
func (r *Relay) timeOf(row *rows.Row) int64 {
	switch {
	case r.input.Sort != nil:
		return r.position
	case row.Global() && !r.timed:
		return 0
	case r.input.ByStart:
		return row.Start
	}
	return row.Time
}

// formOf returns what crdt.Cell.Subtract asks to be equal among the values of a sum.
func formOf(v crdt.Value) byte {
	if v.Kind() == crdt.KindDecimal {
		return 0x80 + byte(v.Scale())
	}
	return byte(v.Kind())
}

// relayed is the source of every row whose place among the others does not matter.
var (
	relayed        = crdt.Source{Region: "stage", Topic: "rows"}
	relayedEncoded = crdt.AppendSource(nil, relayed)
)

// order sets the place of a row among all others: its event or time, then its key, then the rank of its item. It sets no more than the next stage
// looks at, so that more withdrawn rows find their equal.
func (r *Relay) order(row *rows.Row, rank int) {
	r.identity = r.identity[:0]
	if r.input.ByEvent {
		r.identity = r.event.AppendTo(r.identity)
	}
	if r.keepsDue {
		r.identity = record.AppendDue(r.identity, r.dueOf(row))
	}
	switch {
	case r.joins && r.input.ByEvent: // it reads an event from a cell, as that of a record
		r.given.At.Time = r.event[0]
		r.given.At.Offset = r.event[1]
	case r.keeper != nil:
		r.given.At.Time = row.Time
	case r.ordered:
		r.given.At.Time, r.given.At.Offset = row.Time, int64(rank)
		if r.input.ByEvent {
			r.given.At.Time = r.event[0]
			r.identity = binary.BigEndian.AppendUint64(r.identity, uint64(row.End)^(1<<63)) // several windows may pick one event
		}
		// The key stands in the place of a source's topic, which is never empty, and has a limit.
		room := crdt.MaxTopic - record.HashSize - len(r.identity)
		r.identity = append(r.identity, row.Key[:min(len(row.Key), room)]...)
		switch {
		case len(row.Key) > room:
			r.identity = record.AppendHash(r.identity, row.Key)
		default:
			r.identity = append(r.identity, 0)
		}
	}
}

// dueOf returns the watermark of the next stage from which a row is final.
func (r *Relay) dueOf(row *rows.Row) int64 {
	switch {
	case r.dueAtEnd:
		return row.End - r.delay
	case !r.getsDue:
		return crdt.MinTime
	case row.Due == crdt.MinTime || row.Due == rows.Never:
		return row.Due
	}
	return row.Due - r.delay
}

// columnsOf returns a row's values, followed by its key's members. That is valid until the next call.
func (k *rowKeeper) columnsOf(members []byte, values []crdt.Value) []crdt.Value {
	if len(members) == 0 {
		return values
	}
	k.columns = append(k.columns[:0], values...)
	for len(members) > 0 {
		var member crdt.Value
		member, members, _ = crdt.CutKey(members) // the evaluator has just encoded them
		k.columns = append(k.columns, member)
	}
	return k.columns
}
