package evaluator

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// sweeping is what a record of another job has to do with sweeps.
type sweeping struct {
	rows.Sweepable      // zero unless it names its shard
	Sweeps         bool // it is a sweep
}

var errBadSweep = errors.New("the record is malformed, so no rows are retracted. Its `sweep` field asks to retract a range of the upstream job's rows, which requires a `shard` field, and timestamps in `sweep` and `window_end`. Check whether another producer writes to the topic")

// globalEnd is where sweeps take a global window to end.
var _, globalEnd = (&rows.Row{End: crdt.MaxTime}).Bounds()

// seeSweeping finds what sweeps know a row by. It gives a sweep the key of its slot.
func (k *Evaluator) seeSweeping(members []crdt.Value, sweeps bool, l *Result) error {
	s := &l.Version.sweeping
	s.Sweeps = sweeps
	named := false
	shard := members[rowShard]
	ofAllShards := k.input.FollowsRebuilds && shard.IsNull()
	if ofAllShards {
		shard = crdt.Text("")
	}
	if shard.Kind() == crdt.KindText {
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
	l.Key = s.AppendSweepKey(l.Key[:0], after)
	l.Version.Deletes = true
	l.Version.Since = 0
	if ofAllShards { // each shard has its own epochs, so only the topic's incarnation ranks it against other shards' rows
		l.Version.Major = k.table.life
		l.Version.Minor = 0
	}
	return nil
}

// sweepInKey returns the member sweep of a retraction, or null if it is no sweep. A job without stages has that only in the record's key.
func sweepInKey(key []byte, members []crdt.Value) crdt.Value {
	start, _ := boundIn(members[rowStart])
	end, _ := boundIn(members[rowEnd])
	var sweep struct{ Sweep string }
	if members[rowEnd].IsNull() || start != end || json.Unmarshal(key, &sweep) != nil || sweep.Sweep == "" {
		return crdt.Null()
	}
	return crdt.Text(sweep.Sweep)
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
