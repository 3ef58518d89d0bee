package tables

import (
	"fmt"
	"maps"
	"testing"

	tabledef "github.com/watershed-db/watershed/keyspace/table"
)

func TestAnAdditionChangesOnlyThePartOfItsElement(t *testing.T) {
	large := tags
	large.Def.Parts, large.Def.MaxBytes = 64, 300
	m := newShard(t, large)
	apply(m, "", (*Step).Begin, &Begin{Actor: 1})
	for n := range uint64(200) { // ten times what one row may hold
		w := add(n+1, fmt.Sprint("e", n))
		key, before := w.Key, maps.Clone(m.Values)
		row := large.Def.RowKey(key, w.Op.Data)
		_, part, _ := tabledef.CutPart(row)
		for _, w.Key = range [][]byte{key, tabledef.PartKey(key, part^1)} {
			if got := refused(m, w); got != RefusedOperation {
				t.Fatalf("an element in row %x, not %x: %v", w.Key, row, got)
			}
		}
		w.Key = row
		apply(m, "", (*Step).Write, w)
		if maps.DeleteFunc(before, func(k, v string) bool { return m.Values[k] == v }); len(before) > 3 {
			t.Fatalf("%d values have changed, more than the part, the session and the tip", len(before))
		}
	}
	if n := m.rows(); n < 55 || n > 64 {
		t.Errorf("%d rows for 64 parts", n)
	}
}
