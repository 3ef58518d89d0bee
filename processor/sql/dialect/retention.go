package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// setRetention says whether a result with windows is kept for queries, or exists for its sink. Print and blackhole count as sinks.
// A materialized view spells out its default, by which processor/migrate tells it from the others.
func (r *result) setRetention(v *sql.CreateView) {
	limited := hasOption(v.Options, "retention") || hasOption(v.Options, "ttl") || hasOption(v.Options, "join.ttl")
	timed := slices.ContainsFunc(r.sources, func(s *source) bool { return s.byWatermark || s.byArrival || s.byTimestamp })
	switch {
	case limited || !(timed || r.isStateless()):
	case r.of.view != nil && !r.isFlink():
		v.Options = override(v.Options, option(v, "retention", "forever"))
	case r.hasSink() || (r.of.table != nil && discards(r.sinkOptions(r.of).connector().Text)):
		v.Options = override(v.Options, option(v, "retention", "delivery"))
	}
}

// isStateless reports whether the result only filters, projects, unnests and unites events. No plan exists yet that could tell.
func (r *result) isStateless() bool {
	keyed := r.of.table != nil && r.of.table.Key != nil
	readsTable := slices.ContainsFunc(r.sources, func(s *source) bool { return s.changes != "" || s.table.Key != nil })
	return !r.groups && !r.relates && !keyed && !readsTable
}

// relatesRows reports whether a query's own clauses, apart from its aggregates, make one row depend on others.
func relatesRows(q *sql.Select) bool {
	if c := q.Compound; c != nil && (c.Op != "UNION" || !c.All) {
		return true
	}
	for f := q.From; f != nil && f.Join != nil; f = f.Join.Left {
		if f.Join.Right.Call == nil {
			return true
		}
	}
	picks := q.Distinct || q.DistinctOn != nil || q.Qualify != nil || q.Limited()
	return picks || q.Sets != nil || q.Having != nil || q.SelectsOver() || q.Match != nil
}
