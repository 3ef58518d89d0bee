package evaluator

import (
	"encoding/json"
	"errors"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowheader"
)

// The members that identify and rank another job's row.
const (
	rowStart = iota
	rowEnd
	rowName
	rowEpoch // of a file; a topic has it in a header
	rowRevision
	rowComplete
	rowRetracted
	rowSweep
	rowShard // only where sweeps are followed
)

var rowMembers = [...]plan.Field{rowStart: {Name: "window_start"}, rowEnd: {Name: "window_end"}, rowName: {Name: "key." + plan.RowMember},
	rowEpoch: {Name: "epoch"}, rowRevision: {Name: "revision"}, rowComplete: {Name: "complete"}, rowRetracted: {Name: "retracted"}, rowSweep: {Name: "sweep"}}

// maxRevision leaves room for two flags below a revision.
const maxRevision = 1<<61 - 1

// epochBits is room for an epoch after billions of changes of owner.
const epochBits = 48

var (
	errSweep      = errors.New("this job's results still include rows that the upstream job has retracted: the record retracts many rows at once, and this job ignores such records. To remove those rows, recompute the results with `watershed job replay`")
	errNoRevision = errors.New("the record has no revision field with a valid version number. A source with `envelope: rows` reads only records that another job's sink wrote: check whether another producer writes to the topic")
	errNoEpoch    = errors.New("the record's epoch header is not an integer. A source with `envelope: rows` reads only records that another job's sink wrote: check whether another producer writes to the topic")
	errNoRowKey   = errors.New("the record has no key. A source with `envelope: rows` reads only records that another job's sink wrote: check whether another producer writes to the topic")
)

// seeRank finds the identity and the rank of another job's row, and reports whether it is retracted.
func (k *Evaluator) seeRank(r *log.Record, l *Result) (retracted bool, err error) {
	k.completeRow(r)
	m := k.row.Values[k.table.ranked:]
	revision := m[rowRevision]
	is := func(flag int) bool { return m[flag].Kind() == crdt.KindBool && m[flag].Bool() }
	if k.input.FollowsRebuilds && is(rowRetracted) && m[rowShard].IsNull() {
		m[rowSweep] = sweepInKey(r.Key, m)
	}
	sweeps := is(rowRetracted) && !m[rowSweep].IsNull()
	switch {
	case sweeps && !k.input.FollowsSweeps:
		return false, errSweep
	case revision.Kind() != crdt.KindInt || revision.Int() < 0 || revision.Int() > maxRevision:
		return false, errNoRevision
	}
	l.Version.Minor = revision.Int() << 1
	if is(rowComplete) || is(rowRetracted) {
		l.Version.Minor++
	}
	l.Version.Major, err = epochOf(r, m[rowEpoch])
	l.Version.Major += k.table.life
	if err == nil && k.input.FollowsSweeps {
		err = k.seeSweeping(m, sweeps, l)
	}
	if err != nil || sweeps {
		return sweeps, err
	}
	return is(rowRetracted), k.identifyRow(r, m)
}

func epochOf(r *log.Record, member crdt.Value) (epoch int64, err error) {
	if member.Kind() == crdt.KindInt {
		epoch = member.Int()
	}
	for _, h := range r.Headers {
		if h.Key != rowheader.Epoch {
			continue
		}
		if epoch, err = strconv.ParseInt(string(h.Value), 10, 64); err != nil {
			return 0, errNoEpoch
		}
	}
	return epoch, nil
}

// identifyRow sets the table's identity to the window and the key of a row. A record's key is the row's, but may lack its RowMember.
func (k *Evaluator) identifyRow(r *log.Record, members []crdt.Value) error {
	key := r.Key
	if key == nil && k.input.Format == recordformat.JSON { // as in a file
		var row struct{ Key json.RawMessage }
		_ = json.Unmarshal(r.Value, &row) // then it has no key
		key = row.Key
	}
	if key == nil {
		return errNoRowKey
	}
	id := append(k.table.identity[:0], k.table.scope...)
	for _, v := range members[:rowEpoch] {
		id = v.AppendJSON(id)
	}
	k.table.identity = append(id, key...)
	return nil
}
