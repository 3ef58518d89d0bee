package topic

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// removedRows tells which of the rows that a topic of appends lacks it may have had, until its retention removed them. Consumers have
// read those, so a repair must not append them again. The zero value is that of a topic that has removed nothing.
//
// A row is appended no sooner than its event happens. So a row whose event is later than all that was removed has never been there.
type removedRows struct {
	any bool
	// before is a time after all removed records, as far as the partitions' first records and the retention tell.
	before int64
	// lastEnd is the greatest window end among the job's first records in those partitions; crdt.MaxTime if one has none.
	lastEnd int64
	// emptied says that a partition has lost all its records, so nothing but the retention tells how recent they were.
	emptied bool
}

// trimmed notes a partition that no longer has its first records. first is the timestamp of its oldest one, and end that record's window end.
func (x *removedRows) trimmed(first, end int64) {
	if !x.any {
		*x = removedRows{any: true, before: crdt.MinTime, lastEnd: crdt.MinTime}
	}
	x.before, x.lastEnd = max(x.before, first), max(x.lastEnd, end)
}

// empty notes such a partition that has no records left.
func (x *removedRows) empty(now time.Time, topic log.Topic) {
	before := now.UnixMilli() - topic.Retention
	if topic.SettingsUnknown() { // any row may have been removed, and none is known to be
		before = crdt.MinTime
	}
	x.trimmed(before, crdt.MaxTime)
	x.emptied = true
}

// judge reports whether a missing row was likely removed, and whether it may have been.
func (x *removedRows) judge(stage *plan.Stage, row *rows.Row) (likely, maybe bool) {
	if !x.any || row.End > x.lastEnd {
		return false, false
	}
	at, known := eventTimeOf(stage, row)
	likely = known && at <= x.before
	return likely, likely || !known || x.emptied
}

// eventTimeOf returns a time before which a row can't have been appended. The pairs of a global join have it only in their names.
func eventTimeOf(stage *plan.Stage, row *rows.Row) (at int64, known bool) {
	if row.Time < crdt.MaxTime-1 {
		return row.Time, true
	}
	first := stage.Plan.First()
	if _, name := record.Cut(row.Key); len(stage.Plan.Stages) == 2 && stage.Selection() != nil && first.Join() != nil && stage.Immutable {
		_, at = record.Head(name)
		return at, true
	}
	return 0, false
}
