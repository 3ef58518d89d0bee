package table

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// Stored rows depend on which part an element has.
func TestAnElementKeepsItsPartAndThePartItsShard(t *testing.T) {
	d, key := Def{Parts: 4096}, crdt.Text("k").AppendKey(nil)
	var parts []uint16
	for _, element := range []string{"", "a", "user-0000001"} {
		row := d.RowKey(key, []byte(element))
		of, part, ok := CutPart(row)
		if !ok || !bytes.Equal(of, key) || ShardOf(IDOf(1, 1), row, 1000) != ShardOf(IDOf(1, 1), key, 1000) {
			t.Errorf("%q is in row %x", element, row)
		}
		parts = append(parts, part)
	}
	if got := fmt.Sprint(parts); got != "[720 3692 2696]" {
		t.Error(got)
	}
}

// No key looks like a part, and no other key's rows are among those of a set.
func FuzzTheRowsOfASetStayTogether(f *testing.F) {
	keys := []crdt.Value{crdt.Null(), crdt.Int(0), crdt.Int(1 << 62), crdt.Int(1<<62 + 1), crdt.Text(""), crdt.Text("\x00"), crdt.Text("a"), crdt.Text("a\x00")}
	for _, a := range keys {
		for _, b := range keys {
			f.Add(a.AppendKey(nil), b.AppendKey(nil), uint16(MaxParts-1))
		}
	}
	f.Fuzz(func(t *testing.T, a, b []byte, part uint16) {
		for _, key := range [][]byte{a, b} {
			_, _, isPart := CutPart(key)
			if _, rest, err := crdt.CutKey(key); err != nil || len(rest) > 0 {
				return
			}
			if of, n, ok := CutPart(PartKey(key, part)); isPart || !ok || n != part || !bytes.Equal(of, key) {
				t.Fatalf("part %d of %x is part %d of %x", part, key, n, of)
			}
		}
		if bytes.Compare(a, b) < 0 && (bytes.Compare(PartKey(a, part), AfterParts(a)) >= 0 || bytes.Compare(AfterParts(a), b) > 0) {
			t.Errorf("%x is among the parts of %x", b, a)
		}
	})
}
