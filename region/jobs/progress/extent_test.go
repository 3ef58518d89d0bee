package progress

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// shardAt5500 returns a shard on which a job has read topic t of two regions up to that time.
func shardAt5500(t *testing.T, j *plan.Plan) (*shard.Machine, crdt.GenerationID) {
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "b", Regions: []crdt.RegionID{"a", "b"}, Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	id := catalog.GenerationOf(1, 1)
	commands := []shard.Command{&shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}}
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
	return m, id
}

// A hold stops no Feed, so a boundary below those windows would not stand.
func TestAnExtentCountsAsClosedWhatTheFirstStageHasYetToFeed(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, emit: {from: owner, sinks: [{kafka: {topic: out}}]}, sources: [{stage: b, key: [n], aggregates: {m: count()}}],
		stages: {b: {window: {tumbling: 1s}, sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	m, id := shardAt5500(t, j)
	x := ExtentOf(nil, m.State(), m.State().Generation(id))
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

func TestARescaleDoesNotStopItsJobWhileASinkFails(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, emit: {from: owner, sinks: [{kafka: {topic: out}}]}, window: {tumbling: 1s},
		sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	m, from := shardAt5500(t, j)
	l, to := catalog.PlainLineage(j.Name, from), catalog.GenerationOf(1, 2)
	l.At = to
	l.Generations = append(l.Generations, catalog.Generation{ID: to, Number: 2, Rate: catalog.Unlimited, Start: crdt.MinTime})
	l.Rescale = &catalog.Rescale{From: from, To: to, FromShards: keyspace.AllShards(1), ToShards: keyspace.AllShards(2), Phase: catalog.Copying}
	tell := &catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}}
	if res := m.Apply(m.State().Index+1, shard.Encode(tell)).(shard.Result); res.Code != shard.Applied {
		t.Fatalf("the lineage: %+v", res)
	}
	waitsFor := func(blocked bool) string {
		x := switching.Nowhere()
		addRescale(&x, m.Config(), m.State(), m.State().Generation(from), blocked)
		return x.WaitsFor
	}
	if healthy, failing := waitsFor(false), waitsFor(true); healthy != "" || !strings.Contains(failing, "a sink that takes no rows") {
		t.Errorf("it waits for %q with a healthy sink, and for %q with a failing one", healthy, failing)
	}
}
