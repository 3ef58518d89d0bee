package catalog

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func lineageWithCutover() Lineage {
	l := lineageWithHistory()
	l.Cutovers = []Cutover{{Generation: l.At, Offsets: Offsets{{crdt.Source{Region: "b", Topic: "t"}, 7}}, Before: Timeline{{After: crdt.MinTime}},
		Until: 1000, Held: l.At, SameNames: true}}
	l.Generations[0].Seek = 500
	l.Hold.ByOffset = true
	return l
}

func TestALineageWithACutoverIsStoredWhole(t *testing.T) {
	l := lineageWithCutover()
	e, err := DecodeEntry(Entry{Epoch: 1, Position: 2, Op: JobSet, Lineage: &l}.AppendTo(nil))
	if err != nil || !reflect.DeepEqual(e.Lineage.Cutovers, l.Cutovers) || e.Lineage.Serving() != l.Serving() || !e.Lineage.Hold.ByOffset {
		t.Fatalf("%+v, %v", e.Lineage, err)
	}
	if l.Format() != 18 {
		t.Errorf("its encoding names format %d", l.Format())
	}
}

func TestOffsetsAreThoseOfTheFurthestInputOfAPartition(t *testing.T) {
	first := crdt.Source{Region: "a", Topic: "t"}
	second := crdt.Source{Region: "a", Topic: "t", Input: 1}
	offsets := OffsetsOf(crdt.Frontier{first: {Offset: 9}, second: {Offset: 4}})
	if offset, ok := offsets.Of(second); !ok || offset != 9 || len(offsets) != 1 {
		t.Errorf("the offsets are %v", offsets)
	}
	if _, ok := offsets.Of(crdt.Source{Region: "b", Topic: "t"}); ok {
		t.Error("another region's partition has an offset")
	}
}
