package processor

import (
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// date gives a contribution the slot of its slice of the job's ttl. The key is in the contribution's own memory, since it may wait.
func (c *contribution) date(ttl int64, keyHash uint64) {
	start := plan.SliceStart(ttl, c.at.Time)
	c.dated = record.Close(record.AppendSeek(append(c.dated[:0], c.slot.Key...), 0, start))
	c.slot.Key = c.dated
	c.hash = hashOf(keyHash+uint64(start), c.slot.Time, c.slot.Class)
}

// expiry returns the least horizon that drops the last judged record. It agrees with rows.ExpiryOf at the end of every slice.
func (o *Operator) expiry() int64 {
	if o.ttl > 0 && o.table == nil {
		return o.at
	}
	return o.slot.Time
}
