package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// Nulls are one partition, but they don't join. So rows meet their partition on forms of its keys that are never null.

const asText = "coalesce('=' || $1::text, '')"

// nativeForms returns the forms of a key in Watershed's own SQL, whose type only the planner knows. A window's bound stays as it is,
// so that the join is within windows, and its state ends with them.
func (sc *Scope) nativeForms(key sql.Expr) []string {
	if sc.isOwnBound(key) {
		return []string{"$1"}
	}
	return []string{"$1 IS NULL", "or_zero($1)"}
}

// noteJoin tells the author that a call with OVER has become a join, and what that keeps.
func (sc *Scope) noteJoin(call *sql.Call, what string) {
	if !slices.ContainsFunc(call.Over.PartitionBy, sc.isOwnBound) {
		sc.Note(call, what+". It keeps all rows")
	}
}
