package catalog

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
)

var usageLog = crdt.Source{Region: "a", Topic: "usage"}

func inheritingLineage() Lineage {
	l := PlainLineage("totals", crdt.GenerationID{1})
	l.Inheritances = []Inheritance{{
		Generation: l.At, Inputs: []InheritedInput{{From: 1, Converted: true}, {From: -1}},
		Copiers: []Copier{{Origin: "a", By: "a"}, {Origin: "b", By: "a"}}, Starts: Offsets{{usageLog, 3}},
		Additions: []Addition{{Item: -1, What: "the changed filter", Since: 5, Cutover: Offsets{{usageLog, 2}}}},
	}}
	return l
}

func TestACutoverIsRecordedOnceAndSurvivesItsEncoding(t *testing.T) {
	before := inheritingLineage()
	l := before.Clone()
	if !l.CutOverCopy(l.At, Copier{Origin: "a", By: "a", Failures: 2}, Offsets{{usageLog, 7}}, 9) || l.CutOverCopy(l.At, Copier{Origin: "a", By: "a", Failures: 2}, Offsets{{usageLog, 8}}, 10) {
		t.Fatal("only the first cutover of an origin counts")
	}
	r := Reader{Reader: wire.Reader{B: l.AppendTo(nil)}}
	h := r.Lineage().InheritanceOf(l.At)
	if r.Done() != nil || !reflect.DeepEqual(h, l.Inheritances[0]) || l.Format() != 18 {
		t.Fatalf("decoded %+v in format %d: %v", h, l.Format(), r.Err)
	}
	if h.CutoverOf(usageLog) != 7 || h.CopierOf("b").Done || before.Inheritances[0].CopierOf("a").Done {
		t.Errorf("after: %+v; before: %+v", h, before.Inheritances)
	}
}

func FuzzAncestors(f *testing.F) {
	f.Add(AppendAncestors(nil, []Ancestor{{Successor: inheritingLineage().Inheritances[0]}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		r := Reader{Reader: wire.Reader{B: encoded}}
		if ancestors := r.Ancestors(); r.Done() == nil {
			_, _ = Predecessor(format.Newest, ancestors) // it must not panic
		}
	})
}

func TestAPointIsStrandedOnlyBeforeTheCutoverOfADeletedOriginal(t *testing.T) {
	source := crdt.Source{Region: "a", Topic: "t"}
	original, changed := Generation{ID: GenerationOf(1, 1)}, Generation{ID: GenerationOf(1, 2), CopyOf: GenerationOf(1, 1)}
	l := Lineage{Generations: []Generation{original, changed}, Inheritances: []Inheritance{{
		Generation: changed.ID, Inputs: []InheritedInput{{Converted: true}}, Cutover: Offsets{{Log: LogOf(source), Offset: 9}},
	}}}
	if l.Stranded(changed.ID, source, 8) {
		t.Error("the original's plan can still read record 8")
	}
	l.Generations = l.Generations[1:]
	if before, at := l.Stranded(changed.ID, source, 8), l.Stranded(changed.ID, source, 9); !before || at {
		t.Errorf("without the original, stranded before the cutover: %v, at it: %v", before, at)
	}
}
