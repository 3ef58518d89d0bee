package catalog

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/plan"
)

func lineageWithHistory() Lineage {
	id := GenerationOf(1, 1)
	l := PlainLineage("j", id)
	l.Borrowed = []Borrowed{{id, crdt.Source{Region: "b", Topic: "t"}, 7}}
	l.Seams = []Seam{{id, plan.Seam{At: 1000, Low: -1, High: 5, Full: true}}}
	l.Hold = &Hold{To: id, Drop: []crdt.RegionID{"b"}, Seams: true}
	l.Drop("c", l.Serving())
	return l
}

func TestALineageWithHistoryIsStoredWhole(t *testing.T) {
	l := lineageWithHistory()
	e, err := DecodeEntry(Entry{Epoch: 1, Position: 2, Op: JobSet, Lineage: &l}.AppendTo(nil))
	if err != nil || fmt.Sprint(e.Lineage.Borrowed, e.Lineage.Seams, e.Lineage.Dropped, e.Lineage.Hold) != fmt.Sprint(l.Borrowed, l.Seams, l.Dropped, l.Hold) {
		t.Fatalf("%+v, %v", e.Lineage, err)
	}
	if LineageFormat(&TellLineages{Lineages: []Lineage{l}}) != 13 {
		t.Error("its command names another format")
	}
}

func FuzzLineageWithHistory(f *testing.F) {
	f.Add(lineageWithHistory().AppendTo(nil))
	f.Add(lineageWithCutover().AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := Reader{wire.Reader{B: b}}
		if l := r.Lineage(); r.Done() == nil && !bytes.Equal(l.AppendTo(nil), b) {
			t.Errorf("%x is written as %x", b, l.AppendTo(nil))
		}
	})
}
