package progress

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

func TestALostRegionKeepsAGenerationFromPassingTheServingOneUnlessItIsExcused(t *testing.T) {
	east := crdt.Source{Region: "east", Topic: "t"}
	read := catalog.Offsets{{Log: east, Offset: 9}}
	served := cut.Cut{Offsets: read, Times: cut.Times{{Origin: "east", At: 9}, {Origin: "west", At: 9}}}
	for _, excused := range []bool{false, true} {
		s := &cut.Standing{Offsets: read, Newest: 9, Stepping: true, Origins: []cut.Origin{
			{Holder: east, Reached: 9},
			{Holder: crdt.Source{Region: "west"}, Reached: crdt.MinTime, Excused: excused},
		}}
		if got := canPass(s, served); got != excused {
			t.Errorf("excused is %t, and it can pass: %t", excused, got)
		}
	}
}
