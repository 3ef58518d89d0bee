package outbox

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestASecondMoveWidensARestatementAndOutdatesItsPass(t *testing.T) {
	g := newGeneration(t)
	apply := func(want string, c Repair) {
		t.Helper()
		var decoded Repair
		decoded.ReadBody(&catalog.Reader{Reader: wire.Reader{B: c.AppendBody(nil)}})
		g.do(want, func(s *Step) { s.Repair(&decoded) })
	}
	apply("", Repair{Step: RepairRestate, Restatement: Restatement{Region: "b", Topic: "t", Theirs: []int64{5, 6, 7}, Ours: []int64{3}}})
	apply("", Repair{Step: RepairRestated, Asked: 1})
	apply("", Repair{Step: RepairRestate, Restatement: Restatement{Region: "b", Topic: "t", Theirs: []int64{9, 2}, Ours: []int64{1, 4}}})
	apply("duplicate", Repair{Step: RepairRestated, Asked: 2})

	stored := ReadSet(&catalog.Reader{Reader: wire.Reader{B: Set{g.box}.Append(nil)}})
	want := []Restatement{{Region: "b", Topic: "t", Theirs: []int64{5, 2, 0}, Ours: []int64{3, 4}, Asked: 3}}
	if got := stored[0].Restatements; !reflect.DeepEqual(got, want) {
		t.Errorf("stored are %+v, want %+v", got, want)
	}
}

func TestACopyOfFrozenRowsIsStoredBesideAMoveAndHasOnePass(t *testing.T) {
	g := newGeneration(t)
	want := []Restatement{{Region: "b", Topic: "t", Asked: 1}, {Region: "b", Topic: "t", Frozen: true, Asked: 2}}
	for _, x := range want {
		c := &Repair{Step: RepairRestate, Restatement: x}
		if g.do("", func(s *Step) { s.Repair(c) }); CopiesFrozen(c) != x.Frozen {
			t.Errorf("%+v needs the wrong format", x)
		}
	}
	stored := ReadSet(&catalog.Reader{Reader: wire.Reader{B: Set{g.box}.Append(nil)}})
	if got := stored[0].Restatements; !reflect.DeepEqual(got, want) {
		t.Errorf("stored are %+v, want %+v", got, want)
	}
	g.do("", func(s *Step) { s.Repair(&Repair{Step: RepairRestated, Asked: 2}) })
	if got := g.box.Restatements; !reflect.DeepEqual(got, want[:1]) {
		t.Errorf("after its pass there are %+v", got)
	}
}
