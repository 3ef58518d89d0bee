package dialect

import (
	"github.com/watershed-db/watershed/processor/sql"
)

// followOnConflict follows Flink's clause for rows that share a table's primary key. DEDUPLICATE is what a view with that key does: it keeps
// the last row, and brings the one before it back. ERROR and NOTHING mean the same only if no rows can share it, which the planner checks.
func (r *result) followOnConflict(o *object, v *sql.CreateView) {
	for _, in := range o.inserts {
		switch action := in.OnConflict; {
		case action.Text == "":
		case o.table.Key == nil:
			refuse(action, "a PRIMARY KEY in CREATE TABLE, or no such clause", "ON CONFLICT needs a primary key, and %s has none", o.written)
		case action.Text != "deduplicate":
			v.Options = override(v.Options, ownOption(action, "unique_key", "true"))
		}
	}
}
