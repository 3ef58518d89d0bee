package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestNoWindowClosesWhileAJobIsHeldAndTimeCatchesUpAfterwards(t *testing.T) {
	cfg, st := &Config{Self: "a", Regions: []crdt.RegionID{"a", "b"}, Shards: 1}, newState()
	id, source := catalog.GenerationOf(1, 1), sourceOf("a", 0)
	at, index := crdt.FirstPoint(source, 0), uint64(0)
	step := func(c Command, wantPartial int64) {
		t.Helper()
		index++
		next, _, res, _ := apply(cfg, st, nil, index, Encode(c), c)
		if st = next; res.Code != Applied {
			t.Fatalf("command %d, a %T: %v %s", index, c, res.Code, res.Reason)
		}
		if g := st.Generation(id); g != nil && g.Partial != wantPartial {
			t.Fatalf("after command %d, a %T, windows are closed up to %d; want %d", index, c, g.Partial, wantPartial)
		}
	}
	advance := func(watermark int64) Command {
		from := at
		at = pointOf(source, "", at.Offset+1, watermark)
		return &Advance{crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{{Source: source, From: from.Mark(), To: at}}}}
	}
	tell := func(position uint64, hold *catalog.Hold) Command {
		l := catalog.PlainLineage("count", id)
		l.At, l.Hold = catalog.GenerationOf(1, position), hold
		return &catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}}
	}
	step(&AddGeneration{ID: id, Name: "count", File: jobFile("{tumbling: 10ms}")}, crdt.MinTime)
	step(&AddSources{id, "a", []crdt.SourcePoint{{Source: source, Point: at}}}, crdt.MinTime)
	step(&Reach{Unreachable: []crdt.RegionID{"b"}, Excluded: []Exclusion{{Generation: id, Regions: []crdt.RegionID{"b"}}}}, crdt.MinTime)
	step(advance(10), 10)
	step(tell(2, &catalog.Hold{To: id, After: catalog.NextWindow}), 10)
	step(advance(50), 10)
	step(tell(3, nil), 50)
}
