package shard

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

var narrowID = catalog.GenerationOf(1, 1)

// keylessMachine returns shard 0 of four, with a job on shards 1 and 2 whose only source has reached 10:30. The job's first stage has
// windows of a minute, and its second of an hour.
func keylessMachine(t *testing.T, fs vfs.FS) *Machine {
	t.Helper()
	fatal := func(err error) { t.Error(err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: fs, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := Open(Options{Config: Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 4, Owner: true}, Store: store, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeMachine(t, m) })
	p, err := job.LoadJob("a", []byte(`{name: a, emit: {from: owner, sinks: [{kafka: {topic: out}}]}, sources: [{stage: s, aggregates: {n: sum(n)}}], window: {tumbling: 1h}, retention: 2h,
  stages: {s: {sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1m}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	pins, source := job.WithShards(job.PinsOf(p), keyspace.ShardRange{First: 1, Count: 2}), crdt.Source{Region: "a", Topic: "in"}
	first := crdt.FirstPoint(source, 0)
	read := crdt.Range{Source: source, From: first.Mark(), To: first.After(0, crdt.Hash{1}, 630*60_000, crdt.Counted)}
	for _, c := range []Command{
		&catalog.JobApply{Epoch: 1, Name: "a", File: p.File, Pinned: pins},
		&AddGeneration{ID: narrowID, Name: "a", File: p.File, Pinned: pins},
		&AddSources{Generation: narrowID, Origin: "a", Sources: []crdt.SourcePoint{{Source: source, Point: first}}},
		&Advance{Advance: crdt.Advance{Generation: narrowID, Origin: "a", Ranges: []crdt.Range{read}}},
	} {
		if res := m.Apply(m.AppliedIndex()+1, Encode(c)).(Result); res.Code != Applied {
			t.Fatalf("%T: %+v", c, res)
		}
	}
	return m
}

// A replay asks shard 0 which records still count.
func TestShardZeroRetainsWhatANarrowJobsLaterStagesNeed(t *testing.T) {
	s := snapshotOf(t, keylessMachine(t, vfs.NewMem()))
	g := s.Generation(narrowID)
	if floor, err := s.Floor(g); err != nil || floor != 8*3600_000 || g.Result().Watermark != g.Watermark {
		t.Errorf("the floor is %d, want 08:00; the result's watermark is %d, want %d: %v", floor, g.Result().Watermark, g.Watermark, err)
	}
}

func TestOnlyShardZeroStaysKeylessInASplit(t *testing.T) {
	fs := vfs.NewMem()
	m := keylessMachine(t, fs)
	parts, err := splitInto(t, m, fs, "whole", 3)
	if err != nil {
		t.Fatal(err)
	}
	want := keyspace.ShardRange{First: 3, Count: 6}
	if has, pinned := parts[0].Generation(narrowID).Shards, parts[0].Catalog().ShardsOf(narrowID, 12); has != want || pinned != want {
		t.Errorf("the generation has %v, and its entry %v, want %v", has, pinned, want)
	}
	if parts[1].Generation(narrowID) != nil || parts[2].Generation(narrowID) != nil {
		t.Error("a shard outside of the range has the generation")
	}
	for _, st := range []*State{m.State(), parts[0].State} {
		if g := st.Generation(narrowID); st.EmitsAny(g) || g.For(FeederOutlet(1)) != nil || len(st.Sinks(g)) != 1 {
			t.Errorf("shard 0 has an outlet, or does not know the sink: %+v", g.outboxes)
		}
	}
}
