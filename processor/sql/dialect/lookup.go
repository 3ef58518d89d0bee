package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file has what FOR SYSTEM_TIME reads besides a table of changes: a view, and a topic of events with a primary key.

// LookUp has the versions of a table's rows go by the same clock as the rows that look them up.
func (r *result) LookUp(table *rewrite.Relation, at *rewrite.Column, replaced bool) {
	r.UseAsTime(at)
	for _, s := range r.sourcesOf(table) {
		s.lookedUp = true
		if replaced && !isArrival(at) && s.table.Watermark == nil {
			refuse(s.table.Name, "a WATERMARK for the time from which each of its rows holds; or the lookup in a script of its own",
				"%s is looked up by PROCTIME() beside windows of event time, and has no event time", s.table.Name.Written)
		}
		s.byArrival = s.byArrival || isArrival(at)
		s.byWatermark = s.byWatermark || !isArrival(at)
	}
}

// sourcesOf returns the sources of a relation that is looked up.
func (r *result) sourcesOf(table *rewrite.Relation) (sources []*source) {
	if s := r.sourceOf[table.Input]; s != nil {
		return []*source{s}
	}
	for _, c := range table.Columns {
		for _, f := range fieldsOf(c) {
			if !slices.Contains(sources, f.source) {
				sources = append(sources, f.source)
			}
		}
	}
	return sources
}

// versionsOf returns what a lookup reads for an input. In a topic of events with a primary key, each record replaces the row of its key.
// RisingWave's tables are read so anyway.
func (r *result) versionsOf(in *rewrite.Input) *rewrite.Input {
	s := r.sourceOf[in]
	if s == nil || s.changes != "" || s.table.Key == nil {
		return in
	}
	s.keyed = true
	return r.AddView(r.FreeName(in.Name, in.Name.Text+"_versions"), s.oneOfEachKey(s.records(in), true))
}

// oneOfEachKey returns the first or the last of the source's records with each primary key, in the order of arrival.
func (s *source) oneOfEachKey(records rewrite.Rows, last bool) rewrite.Rows {
	key := lists.Map(s.table.Key, func(n sql.Name) sql.Expr { return sql.Reference(s.Spelled(n)) })
	return records.FirstOfEach(key, []sql.Order{{Expr: sql.Reference(sql.NameAt(s.table.Name, recordTime)), Descending: last, NullsFirst: last}})
}
