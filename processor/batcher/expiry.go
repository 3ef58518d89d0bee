package batcher

import "github.com/watershed-db/watershed/crdt"

// expiry is the horizon by which a feed judges one shard's records. It rises only while it passes no slot that the shard has yet to accept. So
// one horizon describes all of an Advance, and all that was found expired before it.
type expiry struct {
	horizon int64
	// The least time of a slot above the horizon: in the batch, and in Advances without an answer.
	batch, sent int64
}

// admits reports whether the horizon has not passed a slot time, and then notes that the batch has such a slot.
func (e *expiry) admits(time int64) bool {
	if time <= e.horizon {
		return false
	}
	e.batch = min(e.batch, time)
	return true
}

// Expired names an expired record's slots.
type Expired struct {
	Time   int64
	Shards []Horizon // those that drop a row of it, once for each row
}

// Horizon is the horizon of a row's shard.
type Horizon struct {
	Time int64
	Hash uint64 // by which the row is on that shard
}

// Expire notes a shard's horizon: see Decision.Expired. sending says that one of the shard's Advances has no answer yet; the horizon may then
// have to wait for a later call. Expire returns false if the shard's batch holds records that have expired since they were judged. They must be
// read again.
func (f *Batcher) Expire(shard int, horizon int64, sending bool) bool {
	e := &f.expiries[shard]
	if !sending {
		e.sent = crdt.MaxTime
	}
	switch {
	case horizon <= e.horizon:
	case horizon < min(e.batch, e.sent):
		e.horizon = horizon
	case horizon >= e.batch:
		return false
	}
	return true
}

// Expired describes the last record that was taken, if its Decision said Expired. It is valid until the next record.
func (f *Batcher) Expired() Expired { return f.expired }

// expire notes that the shard of a hash drops a row of the record that is being taken, which expires at a time. The count goes by a record's
// first row: no other choice counts it once, whichever shards have it already.
func (f *Batcher) expire(s *fed, time int64, hash uint64, first bool) {
	shard := f.shards.OfHash(hash)
	if first {
		s.expired[shard]++
		f.expired.Shards = f.expired.Shards[:0]
	}
	f.expired.Time, f.expired.Shards = time, append(f.expired.Shards, Horizon{f.expiries[shard].horizon, hash})
}

// flushExpiry returns the Expiry of a shard's next Advance, and begins the one after it.
func (f *Batcher) flushExpiry(shard int, ranges []crdt.Range) *crdt.Expiry {
	e := &f.expiries[shard]
	e.sent, e.batch = min(e.sent, e.batch), crdt.MaxTime
	out, i := &crdt.Expiry{Horizon: e.horizon}, 0
	for _, s := range f.sources {
		if s.expired[shard] == 0 {
			continue
		}
		if out.Records == nil {
			out.Records = make([]uint64, len(ranges))
		}
		for ranges[i].Source != s.source {
			i++
		}
		out.Records[i], s.expired[shard] = s.expired[shard], 0
	}
	return out
}
