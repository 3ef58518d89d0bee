package coordinator

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAReplayOfStagesIsWholeAsMuchLaterAsItsWindowsReach(t *testing.T) {
	const file = `{name: a, %s stages: {b: {window: %s, sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}},
		sources: [{stage: b, key: [n], aggregates: {m: count()}}]}`
	for _, c := range []struct {
		first, more string
		want        int64
	}{
		{"{hopping: 10s, every: 1s}", "window: {tumbling: 1s},", 110_000},
		{"{hopping: 10s, every: 1s}", "", 100_500},
		{"{session: 2s}", "window: {tumbling: 1s}, max_session: 1m,", 162_500},
	} {
		j, err := job.LoadJob("a.yaml", fmt.Appendf(nil, file, c.more, c.first))
		if err != nil {
			t.Fatal(err)
		}
		if got := switching.ThroughStages(j, 100_500); got != c.want {
			t.Errorf("%s and %q: whole from %d, want %d", c.first, c.more, got, c.want)
		}
	}
}

func TestAReplayIsNeverWholeIfItsTableLacksRecordsThatTheJobHasRead(t *testing.T) {
	for first, want := range map[int64]int64{50: catalog.NeverWhole, 100: crdt.MinTime} {
		f := newStamped(t)
		table := []string{"key: {k: k}", "key: [k]\n    table: true\n    envelope: debezium", "aggregates: {n: count()}", "", "window: {tumbling: 1s}", "select: {v: v}"}
		serving, replay := f.begin(catalog.Generation{Start: crdt.MinTime}, table...), f.begin(catalog.Generation{Start: crdt.MinTime}, table...)
		s := crdt.Source{Region: "a", Topic: "events"}
		l, _ := f.c.catalog().Lineage("toy")
		f.must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
		for _, g := range l.Generations {
			e, _ := f.c.catalog().Job(g.Name)
			f.must(&shard.AddGeneration{ID: g.ID, Name: g.Name, File: e.File, Meaning: e.Meaning, Pinned: e.Pinned})
		}
		f.must(&shard.AddSources{Generation: serving, Origin: "a", Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, first)}}})
		decided := []catalog.Decided{{SourcePoint: crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 100)}}}
		if err := f.c.recordLost(t.Context(), f.shards.State(0).Generation(replay), decided, map[log.Partition]log.Span{partitionOf(s): {Start: 100, End: 200}}); err != nil {
			t.Fatal(err)
		}
		if got, _ := f.c.catalog().WholeFrom(replay); got != want {
			t.Errorf("the job has read from offset %d, and its replay is whole from %d, want %d", first, got, want)
		}
	}
}
