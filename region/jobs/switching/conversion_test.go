package switching

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestLostStateIsConvertedAgainOnlyIfTheCutoverMayMove(t *testing.T) {
	old := catalog.Generation{ID: catalog.GenerationOf(1, 1), Number: 1, Name: "j"}
	changed := catalog.Generation{ID: catalog.GenerationOf(1, 2), Number: 2, Name: "j-v2", CopyOf: old.ID}
	byA := func(done, lost bool) catalog.Copier {
		return catalog.Copier{Origin: "b", By: "a", Done: done, Lost: lost}
	}
	copying, done, retracted, gone := byA(false, false), byA(true, false), byA(false, true), byA(true, true)
	has := func(shard uint32, continued bool) Extent {
		return Extent{Conversions: []Conversion{{Origin: "b", Shards: []uint32{shard}, Continued: continued}}}
	}
	for name, c := range map[string]struct {
		from, want catalog.Copier
		left       Extent
		deleted    bool
		remedy     string
	}{
		"not copied yet":          {from: copying, want: copying},
		"on its way":              {from: done, want: done, left: has(0, true).Merge(has(1, false))},
		"one shard is lost":       {from: done, want: retracted, left: has(0, false).Merge(has(0, false))},
		"all know the retraction": {from: retracted, want: catalog.Copier{Origin: "b", By: "b"}},
		"a shard has read on":     {from: retracted, want: gone, left: has(0, true), remedy: "`watershed job delete j-v2`"},
		"the original is deleted": {from: done, want: gone, deleted: true, remedy: "restore a checkpoint"},
		"it is back":              {from: gone, want: done, left: has(0, true).Merge(has(1, true))},
	} {
		l := catalog.Lineage{Job: "j", Generations: []catalog.Generation{changed}, Timeline: catalog.Timeline{{After: crdt.MinTime, Generation: changed.ID}},
			Inheritances: []catalog.Inheritance{{Generation: changed.ID, Copiers: []catalog.Copier{c.from}}}}
		if !c.deleted {
			l.Generations = []catalog.Generation{old, changed}
		}
		got := View{Lineage: l, Generations: []Generation{{Generation: changed, Extent: c.left, Shards: keyspace.AllShards(2)}}}.Recover(changed.ID, "b")
		l.SetCopier(changed.ID, got)
		if said := LostState(l, changed.ID); got != c.want || !strings.Contains(said, c.remedy) || (said == "") != (c.remedy == "") {
			t.Errorf("%s: got %+v and %q; want %+v and %q", name, got, said, c.want, c.remedy)
		}
	}
}
