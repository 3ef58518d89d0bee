package relay

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// This file has the relays of the two edges of a plan.KeyLookup.

// newIndexRelay returns the Relay into a lookup's index. It evaluates a row as the join would, so it tells of the same flaws.
func newIndexRelay(l *plan.KeyLookup, from keyspace.ShardID, shards int) *Relay {
	r := New(l.Join.Plan, l.DrivingEdge(), from, shards)
	schema := l.Index.Schema()
	r.added, r.withdrawn = newBatches(schema, shards), newBatches(schema, shards)
	r.indexes = true
	r.divert = r.index
	return r
}

// index notes the foreign key of an evaluated row. So a change that keeps it costs the index nothing.
func (r *Relay) index(row *rows.Row, withdraw bool) {
	if !r.fitsIndex(row, withdraw) || hasNull(r.evaluation.Key) {
		return
	}
	r.given.Slot, r.given.Values = crdt.Slot{Key: r.evaluation.Key}, nil
	r.give(r.from, row.DrivingKey(), withdraw)
}

// fitsIndex reports whether a row's driving key fits into an entry, and withholds the row otherwise.
func (r *Relay) fitsIndex(row *rows.Row, withdraw bool) bool {
	fits := len(row.DrivingKey()) <= plan.MaxDrivingKey
	if !fits {
		r.withhold(row, withdraw, rows.RowCut, fmt.Sprintf("the row's key takes more than %d bytes", plan.MaxDrivingKey))
	}
	return fits
}

// hasNull reports whether a key has a null, and so matches nothing.
func hasNull(key []byte) bool {
	for len(key) > 0 {
		size := crdt.KeySize(key)
		if string(key[:size]) == nullKey {
			return true
		}
		key = key[size:]
	}
	return false
}

var nullKey = string(crdt.Null().AppendKey(nil))

// gatherIndexed is gather for a driving row, whose foreign key is that of the given slot.
func (r *Relay) gatherIndexed(into *batches, drivingKey []byte) {
	foreignKey := r.given.Slot.Key
	r.count(into, r.from, append(plan.AppendEntryPrefix(r.encoded[:0], foreignKey), drivingKey...))
	if home := keyspace.ShardOf(foreignKey, len(into.of)); home != r.from {
		r.count(into, home, plan.AppendSubscription(r.encoded[:0], foreignKey))
	}
}

var noArgument = []crdt.Value{crdt.Null()}

// count adds one row to a slot of an index. Its key is in r.encoded, and lacks the part.
func (r *Relay) count(into *batches, shard keyspace.ShardID, key []byte) {
	r.encoded = keyspace.AppendPart(key, r.from)
	c := &r.counted
	c.Slot, c.At, c.Values = crdt.Slot{Time: crdt.MaxTime, Key: r.encoded}, crdt.Order{Source: &relayed}, noArgument
	if r.Wants != nil && !r.Wants(shard, c.Slot) {
		return
	}
	c.SetHash(xxh3.Hash(c.Slot.Key))
	b := into.at(shard)
	before := b.Size()
	b.Add(c)
	into.bytes += b.Size() - before
}

// newCopiesRelay returns the Relay into a lookup's copies. It takes the rows of rows.Partner.Answer, and evaluates nothing.
func newCopiesRelay(l *plan.KeyLookup, from keyspace.ShardID, shards int) *Relay {
	schema := l.Copies.Schema()
	return &Relay{answers: true, input: &l.Copies.Inputs[0], keeper: new(rowKeeper), from: from, inverse: true,
		added: newBatches(schema, shards), withdrawn: newBatches(schema, shards)}
}

// answer takes an answer to its subscriber.
func (r *Relay) answer(row *rows.Row, withdraw bool) {
	to := keyspace.ShardID(row.KeyValues[0].Int())
	r.encoded = plan.AppendCopyKey(r.encoded[:0], row.Key, r.from)
	r.given.Slot, r.given.Values = crdt.Slot{Time: crdt.MaxTime, Key: r.encoded}, row.Values
	if r.Wants == nil || r.Wants(to, r.given.Slot) {
		r.give(to, nil, withdraw)
	}
}
