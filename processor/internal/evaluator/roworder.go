package evaluator

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
)

// keepOrder makes first and last go by the order of a record's rows. A cell knows only the place of the record, so among the rows of
// one key only that one keeps its argument that the aggregate is to take.
func (k *Evaluator) keepOrder(rows []MadeRow) {
	if !k.input.OrdersRows || len(rows) < 2 {
		return
	}
	holder := make(map[string]int, len(rows)) // by key: the row whose argument stands so far
	for a, op := range k.ops {
		picks := op.Spec().Picks
		if picks == aggregate.NoRecord {
			continue
		}
		clear(holder)
		for i, row := range rows {
			if row.Args[a].IsNull() {
				continue
			}
			key := row.Key[:len(row.Key)-k.IDSize()]
			earlier, taken := holder[string(key)]
			if taken && picks == aggregate.FirstRecord {
				row.Args[a] = crdt.Null()
				continue
			}
			if holder[string(key)] = i; taken {
				rows[earlier].Args[a] = crdt.Null()
			}
		}
	}
}
