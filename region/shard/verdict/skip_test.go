package verdict

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestALogKeepsItsHighestSkipWhichBarsNothing(t *testing.T) {
	r, id := withAJob()
	second := crdt.Source{Input: 1, Region: source.Region, Topic: source.Topic}
	for _, offset := range []int64{3, 9} {
		var err error
		if r, err = enter(t, r, 1<<17, catalog.NewSkip(id, second, offset, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := enter(t, r, 1<<17, catalog.NewSkip(id, source, 5, 1)); !errors.Is(err, catalog.NoChange{}) {
		t.Errorf("a lower skip gives %v", err)
	}
	other := crdt.Source{Region: source.Region, Topic: source.Topic, Partition: 1}
	if r.SkipsBelow(id, source) != 10 || r.SkipsBelow(id, second) != 10 || r.SkipsBelow(id, other) != 0 || len(r.Verdicts()) != 1 || r.Passed(id, source) != nil {
		t.Errorf("the verdicts are %+v", r.Verdicts())
	}
	told := new(catalog.TellVerdicts)
	told.Fill(r, id)
	if why := Bars(told, id, &crdt.Range{Source: source, To: crdt.Point{Offset: 20}}); why != "" || catalog.SkipFormat(told) == 0 {
		t.Errorf("a shard refuses to go past a skip, or is told of it in an earlier format: %q", why)
	}
}
