package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func verdictExamples() []Command {
	v := catalog.Verdict{Generation: catalog.GenerationOf(1, 1), Source: sourceOf("a", 0), Offset: 5, Finding: catalog.Open,
		Case: catalog.GenerationOf(1, 2), Time: 99, Reason: "it dies"}
	return []Command{&catalog.EnterVerdict{Epoch: 1 << 16, Verdict: v}, &catalog.TellVerdicts{At: v.Case, Verdicts: []catalog.Verdict{v}}}
}

// TestAShardKeepsToVerdicts: it goes up to an open case and no further, and over a passed record only with a worker that knows of it.
func TestAShardKeepsToVerdicts(t *testing.T) {
	cfg, st := &Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}, newState()
	v := verdictExamples()[0].(*catalog.EnterVerdict).Verdict
	at, index := crdt.FirstPoint(v.Source, 0), uint64(0)
	step := func(c Command, want Code) {
		t.Helper()
		index++
		next, _, res, _ := apply(cfg, st, nil, index, Encode(c), c)
		if st = next; res.Code != want {
			t.Fatalf("command %d, a %T: %v %s; want %v", index, c, res.Code, res.Reason, want)
		}
	}
	advance := func(offset int64, passed uint32, want Code) {
		t.Helper()
		to := pointOf(v.Source, "", offset, 10)
		to.Passed = passed
		step(&Advance{crdt.Advance{Generation: v.Generation, Origin: "a", Ranges: []crdt.Range{{Source: v.Source, From: at.Mark(), To: to}}}}, want)
		if want == Applied {
			at = to
		}
	}
	step(&AddGeneration{ID: v.Generation, Name: "count", File: jobFile("{tumbling: 10ms}")}, Applied)
	step(&AddSources{v.Generation, "a", []crdt.SourcePoint{{Source: v.Source, Point: at}}}, Applied)
	open := &catalog.TellVerdicts{At: v.Case, Verdicts: []catalog.Verdict{v}}
	step(open, Applied)
	advance(6, 0, Refused)
	advance(6, 1, Refused)
	advance(5, 0, Applied)
	v.Finding = catalog.Passed
	step(&catalog.TellVerdicts{At: catalog.GenerationOf(1, 3), Verdicts: []catalog.Verdict{v}}, Applied)
	step(open, Duplicate)
	advance(9, 0, Refused)
	advance(9, 1, Applied)
}
