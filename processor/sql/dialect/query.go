package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// The methods in this file implement rewrite.Observer: bind calls them while it binds the job's queries.

// BeginQuery notes whether the query makes one row depend on others.
func (r *result) BeginQuery(q *sql.Select, isSubquery bool) {
	r.relates = r.relates || isSubquery || relatesRows(q)
	r.noteClauses(q, isSubquery)
}

// BeginFrom notes a join, and checks what follows the name of a table.
func (r *result) BeginFrom(f *sql.From) {
	switch {
	case f.Join != nil:
		r.noteJoin(f.Join)
	case f.Call != nil || f.Query != nil:
	case f.Columns != nil:
		refuse(f.Columns[0], "AS after each column of a SELECT", "other names for a table's columns are not supported")
	default:
		r.checkHints(f)
	}
}

// EndSelect follows the engine's own rules for groups.
func (r *result) EndSelect(sc *rewrite.Scope, q *sql.Select, out *rewrite.Rows) {
	if q.From == nil {
		refuse(q, "FROM and a table", "a query without FROM is not supported in a job")
	}
	r.groups = r.groups || sc.Grouped
	r.onWatermark = r.onWatermark || (sc.Grouped && hasWatermark(sc.WindowsBy))
	for _, e := range q.GroupBy {
		if l, ok := e.(*sql.Literal); ok && l.Kind == sql.Number && r.isFlink() {
			refuse(e, "the expression itself", "a number in GROUP BY is a constant in Flink, and no position")
		}
	}
	// A total has no row in Flink's streams while it reads none. A subquery has a value all the same.
	if r.isFlink() && !r.batch && sc.Grouped && q.GroupBy == nil && sc.Outer == nil {
		out.Having = sql.And(out.Having, sql.Fill(q, "count(*) > 0"))
	}
	checkSessions(q)
	r.noteGroups(sc, q)
	r.checkRegrouping(q, lists.Map(q.GroupBy, sc.ColumnOf))
	if q.Distinct {
		r.checkRegrouping(q, out.Columns)
	}
}

// Combine checks the operators that group their rows.
func (r *result) Combine(c sql.Compound, left rewrite.Rows) {
	if c.Op != "UNION" {
		r.checkRegrouping(c, left.Columns)
	}
}

// checkRegrouping refuses to group by a key of grouping sets again. Flink's planner takes those keys for unique, and may skip that step.
// But a key that is null looks like one that is left out.
func (s *script) checkRegrouping(at sql.Node, by []*rewrite.Column) {
	if i := slices.IndexFunc(by, func(c *rewrite.Column) bool { return c.RolledUp }); i >= 0 && s.isFlink() {
		refuse(at, "a UNION ALL of one GROUP BY for each set: Flink may give a row twice here",
			"DISTINCT or GROUP BY of %s, a key of grouping sets, is not supported", strict.Shorten(by[i].Name))
	}
}
