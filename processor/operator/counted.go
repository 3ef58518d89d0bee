package operator

import (
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/plan"
)

// The methods of this file tell what the last judged record adds to the state. It must have been counted.

// Surpassed reports whether the last counted record is not stored; see plan.PeakFilter.
func (o *Operator) Surpassed() bool { return o.surpassed }

// Keeps reports whether records get slots of their own. Then Kept describes one, and otherwise Contribute does.
func (o *Operator) Keeps() bool { return o.namer != nil }

// Sweeps reports whether the last counted record is a sweep, which all shards need.
func (o *Operator) Sweeps() bool { return o.version.Sweeps }

// ChooseRow makes the other methods tell of one of the rows that the last counted record has become, which is that number among them.
func (o *Operator) ChooseRow(number int, row *evaluator.MadeRow) {
	o.slot.Key, o.args, o.number, o.rank = row.Key, row.Args, number, row.Rank
}

// KeyHash returns the hash of the last counted record's key.
func (o *Operator) KeyHash() uint64 { return xxh3.Hash(o.slot.Key) }

// ShardHash returns the hash that chooses that record's shard unless it is kept whole, given its KeyHash.
func (o *Operator) ShardHash(keyHash uint64) uint64 {
	if o.placed == 0 {
		return keyHash
	}
	return xxh3.Hash(o.placed.Of(o.slot.Key))
}

// Contribute sets c to the contribution of the last judged record, which must have been counted. keyHash is its key's hash.
// Key and values are valid until the next record.
func (o *Operator) Contribute(c *batch.Contribution, keyHash uint64) {
	c.Slot.Time, c.Slot.Class, c.Slot.Key = o.slot.Time, o.slot.Class, o.slot.Key
	c.At.Time, c.At.Source, c.At.Offset = o.at, o.source, o.point.Offset-1
	c.Values, c.Column = o.args, o.input.FirstAggregate
	c.SetHash(keyHash)
	if ttl := o.input.TTL; ttl > 0 {
		c.Date(plan.SliceStart(ttl, o.at), keyHash)
	}
	if o.event != nil {
		e := crdt.Event{Order: c.At, Number: uint32(o.number), Place: o.place, Values: o.args[0].Text()}
		c.Values, c.Column = []crdt.Value{e.Member()}, o.event.Input
	}
}

// Slot returns the slot of the last record that was judged, which must have been counted. Its key is valid until the
// next.
func (o *Operator) Slot() crdt.Slot { return o.slot }

// Expiry returns the least horizon that drops the last judged record. It agrees with rows.ExpiryOf at the end of every slice.
func (o *Operator) Expiry() int64 {
	if o.input.TTL > 0 {
		return o.plan.ExpiryOfEvent(o.input, o.at)
	}
	return o.slot.Time
}

// AddTo adds the last counted record to a batch, whatever its shard.
func (o *Operator) AddTo(b *batch.Batch) {
	if o.surpassed {
		return
	}
	if o.namer != nil {
		var r batch.Record
		o.Kept(&r)
		r.Into(b)
		return
	}
	var c batch.Contribution
	o.Contribute(&c, o.KeyHash())
	b.Add(&c)
}
