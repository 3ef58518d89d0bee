package processor

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// contribution is what one record adds to the aggregates of a slot.
type contribution struct {
	slot   crdt.Slot
	at     crdt.Order
	values []crdt.Value
	column int // the first of values

	batch *Batch // that it waits for
	hash  uint32 // of the slot
	guess uint32 // where the head of a slot with that hash is, 0 if none is known
	dated []byte // see date
}

// setHash completes a contribution whose slot is set. keyHash is the hash of the slot's key.
func (c *contribution) setHash(keyHash uint64) {
	c.hash, c.guess = hashOf(keyHash, c.slot.Time, c.slot.Class), 0
}

// date gives a contribution the slot of the slice of the job's ttl that begins at start. The key is in the contribution's own memory, since it may wait.
func (c *contribution) date(start int64, keyHash uint64) {
	c.dated = record.Close(record.AppendSeek(append(c.dated[:0], c.slot.Key...), 0, start))
	c.slot.Key = c.dated
	c.hash = hashOf(keyHash+uint64(start), c.slot.Time, c.slot.Class)
}

// keptRecord is a record that is kept whole, on its way into a batch.
type keptRecord struct {
	slot     crdt.Slot
	at       crdt.Order
	member   crdt.Value // of a bundle
	cell     []byte     // nil for a bundle
	keyHash  uint64     // chooses its shard
	distinct bool       // its input has Distinct
}

// into adds the record to a batch, and returns by how many bytes that has grown.
func (r *keptRecord) into(b *Batch) (grown int) {
	before := b.Size()
	switch {
	case r.cell == nil:
		b.bundle(&r.slot, r.at.Time, r.member)
	case r.distinct:
		b.keepDistinct(&r.slot, r.cell)
	default:
		b.keep(r.slot, r.cell)
	}
	return b.Size() - before
}
