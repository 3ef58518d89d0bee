package service

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// A hold stops no Feed, so a boundary below those windows would not stand.
func TestAnExtentCountsAsClosedWhatTheFirstStageHasYetToFeed(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, emit: {sinks: [{kafka: {topic: out}}]}, sources: [{stage: b, key: [n], aggregates: {m: count()}}],
		stages: {b: {window: {tumbling: 1s}, sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "b", Regions: []crdt.RegionID{"a", "b"}, Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	id := registry.GenerationOf(1, 1)
	commands := []shard.Command{&shard.Raise{Format: format.Stages},
		&shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.BuiltinsOf(j)}}
	for _, region := range []crdt.RegionID{"a", "b"} {
		s := crdt.Source{Region: region, Topic: "t"}
		first := crdt.FirstPoint(s, 0)
		commands = append(commands, &shard.AddSources{Generation: id, Origin: region, Sources: []crdt.SourcePoint{{Source: s, Point: first}}},
			&shard.Advance{Advance: crdt.Advance{Generation: id, Origin: region,
				Ranges: []crdt.Range{{Source: s, From: first.Mark(), To: first.After(0, crdt.Hash{1}, 5500, crdt.Filtered)}}}})
	}
	for i, c := range commands {
		if res := m.Apply(uint64(i+1), shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
			t.Fatalf("%T: %+v", c, res)
		}
	}
	x := extentOf(nil, m.State(), m.State().Generation(id))
	if x.GetClosed() != 5000 || x.GetDue() != 5000 || x.GetWatermark() != crdt.MinTime || x.GetFinal() != crdt.MinTime {
		t.Errorf("the first stage is at 5500, and has fed nothing: %v", x)
	}

	// The generation after its Feed stands for the serving one.
	unfed := []*shard.State{m.State(), nil}
	feed := &shard.Feed{Generation: id, Edge: 1, Cursor: shard.FeedCursor{Index: 1, To: 5000}, Watermark: 5500, Settled: crdt.MinTime, Horizon: crdt.MinTime}
	if res := m.Apply(m.State().Index+1, shard.Encode(feed)).(shard.Result); res.Code != shard.Applied {
		t.Fatalf("the Feed: %+v", res)
	}
	fed := []*shard.State{m.State(), nil}
	if stagesFollow(id, id, unfed, fed) || !stagesFollow(id, id, fed, fed) || !stagesFollow(id, id, unfed, unfed) {
		t.Error("a replay must lag exactly while its last stage lacks windows that the serving one has closed")
	}
}
