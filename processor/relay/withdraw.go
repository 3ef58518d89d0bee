package relay

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/rows"
)

// Subtracts reports whether the next stage can take back what a row gave: it selects or sorts, or all its aggregates can be subtracted.
func (r *Relay) Subtracts() bool { return r.inverse }

// Withdraw notes what a row gave before it changed. If Add finds the same until Settle, the two cancel each other. So a change costs the
// next stage nothing if it does not read what changed. It does not keep the row.
func (r *Relay) Withdraw(row *rows.Row) { r.relay(row, true) }

// Settle gathers what was withdrawn and not added again.
func (r *Relay) Settle() {
	var values []crdt.Value
	for entry, n := range r.old.count {
		in := wire.Reader{B: unsafe.Slice(unsafe.StringData(entry), len(entry))}
		c, shard := &r.given, keyspace.ShardID(in.Uvarint())
		c.Slot.Time, c.Slot.Class, c.Slot.Key = in.Varint(), uint16(in.Uvarint()), in.Take(in.Size())
		c.At.Time, c.At.Offset = in.Varint(), in.Varint()
		identity := in.Take(in.Size())
		var err error
		if values, err = crdt.DecodeValues(values[:0], in.Rest()); err != nil {
			panic(fmt.Sprintf("relay: the values of a withdrawn row: %v", err))
		}
		c.Values = values
		for range n {
			r.gather(&r.withdrawn, shard, identity)
		}
	}
	r.old.reset()
}

// DrainWithdrawn returns the slots that Settle has gathered for a shard, in slot order, and forgets them.
func (r *Relay) DrainWithdrawn(shard keyspace.ShardID) []crdt.Delta { return r.withdrawn.drain(shard) }

// oldRows is the multiset of what withdrawn rows gave, each encoded as an entry.
type oldRows struct {
	count   map[string]int
	entries []byte // that count's keys point into; only appended to until reset
}

// keepEntries bounds the memory that is kept for the next withdrawn rows, in bytes.
const keepEntries = 1 << 20

// entry encodes a contribution behind the entries. It stays there only if the caller extends them.
func (o *oldRows) entry(shard keyspace.ShardID, c *batch.Contribution, identity []byte) string {
	b := binary.AppendVarint(binary.AppendUvarint(o.entries, uint64(shard)), c.Slot.Time)
	b = wire.AppendBytes(binary.AppendUvarint(b, uint64(c.Slot.Class)), c.Slot.Key)
	b = wire.AppendBytes(binary.AppendVarint(binary.AppendVarint(b, c.At.Time), c.At.Offset), identity)
	b = crdt.AppendValues(b, c.Values...)
	start := len(o.entries)
	o.entries = b[:start]
	return unsafe.String(&b[start], len(b)-start)
}

func (o *oldRows) add(shard keyspace.ShardID, c *batch.Contribution, identity []byte) {
	if o.count == nil {
		o.count = map[string]int{}
	}
	o.put(o.entry(shard, c, identity), 1)
}

// put adds to the count of the last entry. A map takes the key of each assignment, so the entry's bytes must stay.
func (o *oldRows) put(entry string, n int) {
	o.count[entry] += n
	o.entries = o.entries[:len(o.entries)+len(entry)]
}

// cancel removes a contribution, and reports whether it was there.
func (o *oldRows) cancel(shard keyspace.ShardID, c *batch.Contribution, identity []byte) bool {
	if len(o.count) == 0 {
		return false
	}
	entry := o.entry(shard, c, identity)
	switch o.count[entry] {
	case 0:
		return false
	case 1:
		delete(o.count, entry)
	default:
		o.put(entry, -1)
	}
	return true
}

// size returns about how many bytes of memory the entries take.
func (o *oldRows) size() int { return len(o.entries) + 40*len(o.count) }

func (o *oldRows) reset() {
	if len(o.entries) > keepEntries {
		*o = oldRows{}
	}
	clear(o.count)
	o.entries = borrowed.Release(o.entries)
}
