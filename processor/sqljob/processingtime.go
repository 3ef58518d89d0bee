package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file keeps "first" and "last" by processing time in the order of offsets. The engine's order of records does that for a source
// with processing_time. The value of a timestamp does not, since producers' clocks differ.

const processingTime = "processing_time"

// isArrival reports whether an expression is the processing time of the records that order the source's rows. known has the answers so
// far, since the branches of unions may share their stages.
func (s *source) isArrival(e sql.Expr, known map[*column]bool) bool {
	c := columnOf(e)
	if c == nil {
		return false
	}
	if s.before == nil {
		return s.isEventTime(e) && s.arrival == byArrival
	}
	c = c.original()
	if _, ok := known[c]; !ok {
		known[c] = c.of != nil && s.before.givesArrival(c.of, known)
	}
	return known[c]
}

// givesArrival is isArrival for the rows that the stage gives.
func (s *stage) givesArrival(e sql.Expr, known map[*column]bool) bool {
	c := columnOf(e)
	switch {
	case s.ranking.gives(c):
		return s.readsArrival(c.of, known)
	case s.grouped:
		return false
	case s.join != nil: // a pair is ordered as its first record
		return s.join.sideOf(e) == 0 && s.join.sides[0].in.isArrival(e, known)
	}
	return s.readsArrival(e, known)
}

// readsArrival is isArrival for the rows that the stage reads.
func (s *stage) readsArrival(e sql.Expr, known map[*column]bool) bool {
	if s.union == nil {
		return s.in.isArrival(e, known)
	}
	c := columnOf(e)
	if !slices.Contains(s.union.columns, c) {
		return false
	}
	for i, b := range s.union.branches {
		if !b.in.isArrival(c.inBranch(i), known) {
			return false
		}
	}
	return true
}

// byArrival reports whether the ranking is written as one by processing time alone.
func (r *ranking) byArrival(s *stage) bool {
	return len(r.call.Over.OrderBy) == 1 && !r.ties() && s.readsArrival(r.order[0].Expr, map[*column]bool{})
}

// keepTimestampOrder opts out of processing time, which is the job file's default where the log's timestamp only orders records. It is
// for a query that asks for the order of those timestamps.
func (s *source) keepTimestampOrder(at sql.Node) {
	if s.time == recordTime && !s.table && s.arrival == arrivalByDefault {
		s.setArrival(at, byTimestamp)
	}
}

// eventTimeOptions are those of a view or a source that depend on its event time.
var eventTimeOptions = []string{"ttl", "start", "unique", "time.zone", "max_past", "out_of_orderness"}

// dropUnusedWatermark takes the WATERMARK from the only source of a view whose primary key keeps the last record, if nothing goes by it.
// The source then has processing time. It reports whether it has.
func (s *script) dropUnusedWatermark() bool {
	rows := s.rows()
	ranksOnce := s.declared.Key == nil || sinkKey(s.view.Key).equal(s.declared.Key)
	if rows.Records == nil || rows.Updating || rows.Window != nil || !s.keepsLastRows() || !ranksOnce || (s.hasForm("append") && !s.hasForm("upsert")) {
		return false
	}
	source := rows.Records.Table.Declaration
	options := slices.Concat(append(s.optionsOfAll(), source.Options)...)
	unused := lists.All(eventTimeOptions, func(name string) bool { return optionAt(options, name) == nil })
	if limit := optionAt(options, "max_future"); source.Watermark == nil || !unused || (limit != nil && limit.Text != "none") {
		return false
	}
	source.Watermark = nil
	return true
}
