package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has what FOR SYSTEM_TIME reads besides a table of changes: a view, and a topic of events with a primary key.

// sourcesOf returns the sources of a relation that is looked up.
func (r *result) sourcesOf(table *relation) (sources []*source) {
	if table.source != nil {
		return []*source{table.source}
	}
	if r.Edition < Lossless {
		return nil
	}
	for _, c := range table.columns {
		for _, f := range c.fields {
			if !slices.Contains(sources, f.source) {
				sources = append(sources, f.source)
			}
		}
	}
	return sources
}

// versionsOf returns what a lookup reads for an input. In a topic of events with a primary key, each record replaces the row of its key.
// RisingWave's tables are read so anyway.
func (r *result) versionsOf(in *input) *input {
	s := in.source
	if r.Edition < Lossless || s == nil || s.changes != "" || s.table.Key == nil {
		return in
	}
	s.keyed = true
	return r.addView(r.freeName(in.name, in.name.Text+"_versions"), s.oneOfEachKey(s.records(in), true))
}

// oneOfEachKey returns the first or the last of the source's records with each primary key, in the order of arrival.
func (s *source) oneOfEachKey(records rows, last bool) rows {
	key := lists.Map(s.table.Key, func(n sql.Name) sql.Expr { return reference(s.spelled(n)) })
	return records.firstOfEach(key, []sql.Order{{Expr: reference(named(s.table.Name, recordTime)), Descending: last, NullsFirst: last}})
}
