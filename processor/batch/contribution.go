package batch

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// Contribution is what one record adds to the aggregates of a slot.
type Contribution struct {
	Slot   crdt.Slot
	At     crdt.Order
	Values []crdt.Value
	Column int // the first of Values

	batch *Batch // that it waits for
	hash  uint32 // of the slot
	guess uint32 // where the head of a slot with that hash is, 0 if none is known
	dated []byte // see Date
}

// SetHash completes a contribution whose slot is set. keyHash is the hash of the slot's key.
func (c *Contribution) SetHash(keyHash uint64) {
	c.hash, c.guess = hashOf(keyHash, c.Slot.Time, c.Slot.Class), 0
}

// Date gives a contribution the slot of the slice of the job's ttl that begins at start. The key is in the contribution's own memory, since it may wait.
func (c *Contribution) Date(start int64, keyHash uint64) {
	c.dated = record.Close(record.AppendSeek(append(c.dated[:0], c.Slot.Key...), 0, start))
	c.Slot.Key = c.dated
	c.hash = hashOf(keyHash+uint64(start), c.Slot.Time, c.Slot.Class)
}

// Record is a record that is kept whole, on its way into a batch.
type Record struct {
	Slot     crdt.Slot
	At       crdt.Order
	Member   crdt.Value // of a bundle
	Cell     []byte     // nil for a bundle
	KeyHash  uint64     // chooses its shard
	Distinct bool       // its input has Distinct
}

// Into adds the record to a batch, and returns by how many bytes that has grown.
func (r *Record) Into(b *Batch) (grown int) {
	before := b.Size()
	switch {
	case r.Cell == nil:
		b.bundle(&r.Slot, r.At.Time, r.Member)
	case r.Distinct:
		b.keepDistinct(&r.Slot, r.Cell)
	default:
		b.Keep(r.Slot, r.Cell)
	}
	return b.Size() - before
}
