package processor

import (
	"errors"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// sweeping is what a record of another job has to do with sweeps.
type sweeping struct {
	rows.Sweepable      // zero unless it names its shard
	sweeps         bool // it is a sweep
}

var errBadSweep = errors.New("the record is a sweep that lacks its shard, or whose sweep or window_end is no time")

// globalEnd is where sweeps take a global window to end.
var _, globalEnd = (&rows.Row{End: crdt.MaxTime}).Bounds()

// seeSweeping finds what sweeps know a row by. It gives a sweep the key of its slot.
func (k *looker) seeSweeping(members []crdt.Value, sweeps bool, l *look) error {
	s := &l.version.sweeping
	s.sweeps = sweeps
	named := false
	if shard := members[rowShard]; shard.Kind() == crdt.KindText {
		s.Sender = int64(xxh3.HashStringSeed(k.table.scope+shard.Text(), uint64(k.input.Index)))
		s.End, named = boundIn(members[rowEnd])
	}
	if !sweeps {
		return nil
	}
	after, ok := boundIn(members[rowSweep])
	if !ok || !named {
		return errBadSweep
	}
	l.key = s.AppendSweepKey(l.key[:0], after)
	l.version.deletes = true
	l.version.since = 0
	return nil
}

// boundIn reads a bound of a window: a text in JSON, and milliseconds in Avro and Protobuf.
func boundIn(v crdt.Value) (ms int64, ok bool) {
	switch v.Kind() {
	case crdt.KindNull:
		return globalEnd.UnixMilli(), true
	case crdt.KindInt:
		return v.Int(), true
	}
	t, err := time.Parse(time.RFC3339, v.Text())
	return t.UnixMilli(), err == nil
}

// broadcast adds a sweep to the batches of all shards that lack it.
func (r Reader) broadcast(offset int64, sweep *keptRecord) {
	for shard, batch := range r.feed.batches {
		if offset >= r.fed.shards[shard].taken.Offset && !r.feed.parked[shard] {
			r.feed.bytes += sweep.into(batch[r.fed.batch])
		}
	}
}
