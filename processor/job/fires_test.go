package job

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestHavingFiresByTheUnionOfTheSetsOfAllOrigins(t *testing.T) {
	j, err := LoadJob("j.yaml", []byte(`{name: j, window: {global: true, every: 1s}, having: "d > 3",
		sources: [{topic: in, format: json, time: {field: ts, unit: ms}, aggregates: {d: distinct(v)}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	setOf := func(values ...int64) []byte {
		c := crdt.NewCell(j.Last().Schema())
		for _, v := range values {
			c.Touch(0)
			c.Add(0, crdt.Int(v), crdt.Order{})
		}
		return c.AppendTo(nil)
	}
	stored := func(crdt.Slot) ([][]byte, error) { return [][]byte{setOf(1, 2), setOf(2, 3)}, nil }
	for added, want := range map[int64]bool{1: false, 3: false, 4: true} {
		if got, err := rows.NewMaker(j.Last()).Fires(crdt.Slot{Time: crdt.MaxTime}, setOf(added), stored, nil); got != want || err != nil {
			t.Errorf("the value %d fires: %t, %v", added, got, err)
		}
	}
}
