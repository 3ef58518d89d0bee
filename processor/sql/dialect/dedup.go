package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file follows keep-first deduplication, whose rows are append-only and keep their event time.

// numbering is a ROW_NUMBER() by ascending time, for all time. It deduplicates if the query that reads it keeps only the first place.
type numbering struct {
	call       *sql.Call
	by         *column
	keepsFirst bool
}

// noteOrder notes a call whose OVER is ordered by a column. Whether a numbering needs its source to go by arrival is decided by
// settleNumberings.
func (sc *scope) noteOrder(c *sql.Call, by *column) {
	byTime := by.isArrival() || slices.ContainsFunc(by.fields, (*field).hasWatermark)
	inWindows := slices.ContainsFunc(c.Over.PartitionBy, func(e sql.Expr) bool { return isBound(sc.columnOf(e).name) })
	if sc.Edition < Lossless || c.Name != "row_number" || !byTime || c.Over.OrderBy[0].Descending || inWindows || sc.batch {
		sc.stateful = true
		sc.useAsTime(by)
		return
	}
	sc.numberings = append(sc.numberings, &numbering{call: c, by: by})
	if !by.isArrival() {
		sc.useAsTime(by)
	}
}

// numberingOf returns the numbering that an item of a SELECT consists of, or nil.
func (r *result) numberingOf(e sql.Expr) *numbering {
	for _, n := range slices.Backward(r.numberings) {
		if sql.Expr(n.call) == e {
			return n
		}
	}
	return nil
}

// limitNumberings notes the numberings of the scope's relations of which a WHERE keeps only the first place.
func (sc *scope) limitNumberings(where sql.Expr) {
	if len(sc.numberings) == 0 {
		return
	}
	for _, e := range sql.Conjuncts(where) {
		b, ok := e.(*sql.Binary)
		if !ok {
			continue
		}
		op, place, last := b.Op, b.X, b.Y
		if wholeOf(place) > 0 {
			op, place, last = map[string]string{"=": "=", ">": "<", ">=": "<="}[op], last, place
		}
		onlyFirst := (wholeOf(last) == 1 && (op == "=" || op == "<=")) || (wholeOf(last) == 2 && op == "<")
		if !onlyFirst {
			continue
		}
		if n := sc.columnOf(place).numbering; n != nil {
			n.keepsFirst = len(n.call.Over.OrderBy) == 1
		}
	}
}

// useAsTime notes that the result goes by a column.
func (r *result) useAsTime(c *column) {
	c.useAsTime()
	isTime := func(f *field) bool { return f.arrival || f.hasWatermark() }
	r.keepsTime = r.keepsTime || (c.ordered && slices.ContainsFunc(c.fields, isTime))
}

// settleNumberings follows the result's queries. A source keeps its WATERMARK if only a deduplication goes by its arrival, since that
// needs an order of the records, and no second clock.
func (r *result) settleNumberings() {
	for _, n := range r.numberings {
		r.stateful = r.stateful || !n.keepsFirst
		if !n.by.isArrival() {
			continue
		}
		if n.keepsFirst && len(n.by.fields) == 1 {
			n.by.fields[0].source.firstByArrival = true
		} else {
			n.by.useAsTime()
		}
	}
	for _, s := range r.sources {
		if s.firstByArrival && (!s.byWatermark || s.table.Watermark == nil || s.batch) {
			s.byArrival = true
		}
	}
}

// keepEventTime has what follows a deduplication or OVER go by the watermark. With a ttl that is left to the planner, since a job
// whose rows have windows can have none.
func (r *result) keepEventTime(v *sql.CreateView) {
	if r.Edition >= Lossless && r.keepsTime && r.optionOfJob("ttl") == nil {
		r.set(v, "keep_event_time", "true")
	}
}

// followStateTTL lets a key pass a deduplication again once Flink would have forgotten it. A ttl takes old events out of all that a
// job computes, so it can stand for Flink's only where nothing else has state, and no sink would see a row expire.
func (r *result) followStateTTL() {
	ttl := r.setting(stateTTL)
	if len(r.numberings) == 0 || millisOf(ttl) == 0 || hasOption(r.ownOf(r.of), "ttl") {
		return
	}
	keyed := r.of.table != nil && r.of.table.Key != nil
	appends := !keyed && (!r.hasSink() || r.sinkOptions(r.of).connector().Text != "jdbc")
	readsTable := slices.ContainsFunc(r.sources, func(s *source) bool { return s.changes != "" })
	if r.stateful || r.groups || len(r.numberings) > 1 || readsTable || !appends {
		refuse(ttl, "no such setting, to keep one row of each key for ever; or a day or a window in PARTITION BY; or the deduplication in a script of its own, into a topic",
			"%s is not supported for the deduplication in line %d, beside other state or into a table: a key would never pass again", stateTTL, r.numberings[0].call.Line)
	}
	r.expires = ttl
}

// minTTL is the shortest ttl of a job, in milliseconds.
const minTTL = 1000

// setStateTTL gives the view the ttl that followStateTTL has found. A result that reads this one must not inherit it.
func (r *result) setStateTTL(v *sql.CreateView) {
	if r.expires == nil {
		return
	}
	v.Options = override(v.Options, option(r.expires, "ttl", strict.FormatDuration(max(millisOf(r.expires), minTTL))))
	r.note(r.expires, "replaced: %s in %s by a ttl. A key passes again once it has had no record for that long, by the times of the records", stateTTL, r.name.Text)
}
