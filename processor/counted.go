package processor

import (
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// The methods of this file tell what the last judged record adds to the state. It must have been counted.

// isSurpassed reports whether the record is not stored; see plan.PeakFilter.
func (o *Operator) isSurpassed() bool { return o.surpassed }

// keeps reports whether records get slots of their own. Then kept describes one, and otherwise contribute does.
func (o *Operator) keeps() bool { return o.namer != nil }

// sweeps reports whether the record is a sweep, which all shards need.
func (o *Operator) sweeps() bool { return o.version.sweeps }

// chooseRow makes the other methods tell of one of the rows that the record has become, which is that number among them.
func (o *Operator) chooseRow(number int, row *madeRow) {
	o.slot.Key, o.args, o.number, o.rank = row.key, row.args, number, row.rank
}

// keyHash returns the hash of the record's key, which chooses its shard unless it is kept whole.
func (o *Operator) keyHash() uint64 { return xxh3.Hash(o.slot.Key) }

// contribute sets c to the contribution of the last judged record, which must have been counted. keyHash is its key's hash.
// Key and values are valid until the next record.
func (o *Operator) contribute(c *contribution, keyHash uint64) {
	c.slot.Time, c.slot.Class, c.slot.Key = o.slot.Time, o.slot.Class, o.slot.Key
	c.at.Time, c.at.Source, c.at.Offset = o.at, o.source, o.point.Offset-1
	c.values, c.column = o.args, o.input.FirstAggregate
	c.setHash(keyHash)
	if o.ttl > 0 {
		c.date(plan.SliceStart(o.ttl, o.at), keyHash)
	}
	if o.event != nil {
		e := crdt.Event{Order: c.at, Number: uint32(o.number), Place: o.place, Values: o.args[0].Text()}
		c.values, c.column = []crdt.Value{e.Member()}, o.event.Input
	}
}

// Slot returns the slot of the last record that was judged, which must have been counted. Its key is valid until the
// next.
func (o *Operator) Slot() crdt.Slot { return o.slot }

// expiry returns the least horizon that drops the last judged record. It agrees with rows.ExpiryOf at the end of every slice.
func (o *Operator) expiry() int64 {
	if o.ttl > 0 && o.table == nil {
		return o.at
	}
	return o.slot.Time
}

// AddTo adds the record to a batch, whatever its shard.
func (o *Operator) AddTo(b *Batch) {
	if o.surpassed {
		return
	}
	if o.namer != nil {
		var r keptRecord
		o.kept(&r)
		r.into(b)
		return
	}
	var c contribution
	o.contribute(&c, o.keyHash())
	b.add(&c)
}
