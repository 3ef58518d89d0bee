package evaluator

import (
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// withKeyMembers adds to the fields that are read of another job's rows the member of the key that each of the input's may mean.
// In SQL, that job's columns are all alike.
func withKeyMembers(in *plan.Input, read []plan.Field) (members []twinField, _ []plan.Field) {
	for i, f := range in.Fields {
		if in.Envelope == plan.JobRows && f.Own == 0 && !strings.Contains(f.Name, ".") {
			f.Name = "key." + f.Name
			members = append(members, twinField{i, len(read)})
			read = append(read, f)
		}
	}
	return members, read
}

// completeRow fills in what another job's row lacks: fields that are members of its key, and the revision of a line that `run` has
// printed. A fold's rows have no revision either, but they have a key in their topic.
func (k *Evaluator) completeRow(r *log.Record) {
	row := k.row
	for _, m := range k.table.inKey {
		if row.States[m.field] == decode.Absent {
			row.Values[m.field], row.States[m.field] = row.Values[m.slot], row.States[m.slot]
		}
	}
	if revision := k.table.ranked + rowRevision; r.Key == nil && row.States[revision] == decode.Absent {
		row.Values[revision] = crdt.Int(0)
	}
}
