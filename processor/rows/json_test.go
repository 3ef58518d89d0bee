package rows_test

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAPrinterWritesWhatAppendSentDoes(t *testing.T) {
	j := rowsJob(t, "{tumbling: 1m}", "")
	form := rows.NewJSON(j.Last())
	var p rows.Printer
	var b []byte
	for i, r := range []rows.Row{{}, {End: 60_000}, {End: 60_000, Hidden: true}, {Start: 1, End: 60_000}, {Start: crdt.MinTime, End: crdt.MaxTime}, {}} {
		r.KeyValues, r.Values = []crdt.Value{crdt.Int(int64(i))}, []crdt.Value{crdt.Int(1), crdt.Null()}
		var row, key []byte
		if b, row, key = p.Append(form, b, &r); string(row) != string(form.AppendSent(nil, &r)) || string(key) != string(form.AppendKey(nil, r.KeyValues)) {
			t.Errorf("row %d is %s, its key %s", i, row, key)
		}
	}
}
