package evaluator

import (
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// changeTimes are the members of Debezium's envelope that date a change: when the database made it, and when the connector read it.
var changeTimes = [...]plan.Field{{Name: plan.EnvelopePrefix + "source.ts_ms"}, {Name: plan.EnvelopePrefix + "ts_ms"}}

// Why a lookup over files may give other rows than over topics.
const (
	undatedTable = "the table has no time of its own, so here its last rows hold for all events, and live each holds from its $timestamp: " +
		"name its time (WATERMARK in SQL), or join without a lookup"
	undatedDelete = "a delete has no time, so it comes after all events: --record-time says when it was written"
)

// datesChanges reports whether a table's time is that of a change. Otherwise it is a column, which a delete leaves as it was.
func datesChanges(in *plan.Input) bool {
	ofChange := func(f plan.Field) bool {
		return f.Own != 0 || f.OfEnvelope() || strings.HasPrefix(f.Name, plan.FlattenedPrefix)
	}
	if of := in.Reading.Time; of != nil {
		return lists.All(expr.Tree(of).Fields(), func(n *expr.Node) bool { return ofChange(in.Fields[n.Slot]) })
	}
	return ofChange(in.Fields[in.Time.Field])
}

// dateVersion says from when a version holds. own is its own time, or crdt.MinTime. A delete is never backdated.
func (k *Evaluator) dateVersion(r *log.Record, v *Version, own int64, deletes, rejected bool) {
	v.Since = max(own, times.Min)
	v.Logged, v.Follows = false, false
	v.Snapshot = k.view.Op == "r" && k.table.lookedUp && k.table.ownTimes && k.table.ofChange
	var doubt string
	switch {
	case !k.table.ownTimes:
	case own == crdt.MinTime && k.input.ByCommit && deletes:
		v.Follows = k.table.lookedUp
	case own == crdt.MinTime && plan.TimedByLog(k.input):
		doubt = undatedTable
	case own == crdt.MinTime, (deletes || (rejected && k.flagsDelete())) && !k.table.ofChange:
		v.Since = max(own, k.writtenAt(r))
		v.Logged = true
		if own == crdt.MinTime && v.Since == times.Max {
			doubt = undatedDelete
		}
	}
	if doubt != "" && k.table.lookedUp {
		k.row.Doubt(doubt)
	}
}

// flagsDelete reports whether the evaluator's row is a delete that Debezium has flattened.
func (k *Evaluator) flagsDelete() bool {
	for i := range k.input.Fields {
		switch v := k.row.Values[i]; k.input.Fields[i].Name {
		case plan.FlattenedPrefix + "deleted":
			return v == crdt.Text("true") || v == crdt.Bool(true)
		case plan.FlattenedPrefix + "op":
			return v == crdt.Text("d")
		}
	}
	return false
}

// writtenAt returns when a change was made, by its envelope or else by its log. Where neither tells, it is made now: after all events.
func (k *Evaluator) writtenAt(r *log.Record) int64 {
	if first := k.table.dated; first > 0 {
		for _, v := range k.row.Values[first:][:len(changeTimes)] {
			if v.Kind() == crdt.KindInt && v.Int() > 0 && times.InRange(v.Int()) && k.implausible(v.Int(), r.Timestamp) == "" {
				return v.Int()
			}
		}
	}
	if r.Timestamp != log.NoTimestamp && times.InRange(r.Timestamp) {
		return r.Timestamp
	}
	return times.Max
}

// commitTime returns when the database has committed a change, or else its own time. A tombstone has none: it follows its delete, and its
// timestamp would take the watermark past the changes that the connector has yet to write.
func (k *Evaluator) commitTime(r *log.Record, own int64) int64 {
	switch v := k.row.Values[k.table.dated]; {
	case r.Value == nil || view.IsTombstone(r.Value):
		return crdt.MinTime
	case v.Kind() == crdt.KindInt && v.Int() > 0 && times.InRange(v.Int()) && k.implausible(v.Int(), r.Timestamp) == "":
		return v.Int()
	}
	return own
}
