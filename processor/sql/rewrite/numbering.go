package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// Numbering is a ROW_NUMBER() by ascending time, for all time. It deduplicates if the query that reads it keeps only the first place.
type Numbering struct {
	Call       *sql.Call
	By         *Column
	KeepsFirst bool
}

// numberingOf returns the numbering that an item of a SELECT consists of, or nil.
func (sc *Scope) numberingOf(e sql.Expr) *Numbering {
	for _, n := range slices.Backward(sc.Numberings) {
		if sql.Expr(n.Call) == e {
			return n
		}
	}
	return nil
}

// limitNumberings notes the numberings of the scope's relations of which a WHERE keeps only the first place.
func (sc *Scope) limitNumberings(where sql.Expr) {
	if len(sc.Numberings) == 0 {
		return
	}
	for _, e := range sql.Conjuncts(where) {
		l, ok := LimitOf(e)
		if !ok || l.Last() != 1 {
			continue
		}
		if n := sc.ColumnOf(l.Place).Numbering; n != nil {
			n.KeepsFirst = len(n.Call.Over.OrderBy) == 1
		}
	}
}
