package barrier

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestAnOutboxPassesOnlyWithAllThatTheOtherRegionHasSent(t *testing.T) {
	goal := &mirrorv1.Cursor{Full: 10, Partial: 20, Final: 5, Shown: 7}
	for _, c := range []struct {
		name, want string
		change     func(*outbox.State)
		released   outbox.Release
	}{
		{name: "as far", change: func(*outbox.State) {}},
		{name: "a changed row", want: "changed rows to be sent", change: func(o *outbox.State) { o.Pending = 1 }},
		{name: "a feeder that begins anew", want: "changed rows to be sent", change: func(o *outbox.State) { o.Feeds = 1 }},
		{name: "an incomplete window", want: "new windows to be sent", change: func(o *outbox.State) { o.Full = 9 }},
		{name: "an unsent window", want: "new windows to be sent", change: func(o *outbox.State) { o.Partial = 19 }},
		{name: "held rows", want: "the watermark", change: func(o *outbox.State) { o.Release.Shown = 6 }},
		{name: "no held rows", change: func(o *outbox.State) { o.Release.Shown = 6 }, released: outbox.Release{ByRow: true, Shown: 7}},
		{name: "lost commits", want: "a repair of the sink", change: func(o *outbox.State) {
			o.PendingRepair = outbox.PendingRepair{Causes: outbox.LostCommits, Fresh: true}
		}},
	} {
		o := outbox.New()
		o.Full, o.Partial, o.Release = 10, 20, outbox.Release{ByRow: true, Final: 5, Shown: 7}
		c.change(&o)
		if got := MissingOutput(&o, c.released, 1, goal); got != c.want {
			t.Errorf("%s: it waits for %q, want %q", c.name, got, c.want)
		}
	}
}

func TestShardsThatKnowDifferentSourcesShareOneList(t *testing.T) {
	a, b := &mirrorv1.Source{Topic: "a"}, &mirrorv1.Source{Topic: "b"}
	got := Join(crdt.GenerationID{}, "kafka", []*mirrorv1.NoteResponse{
		{Sources: []*mirrorv1.Source{b}, Progress: &mirrorv1.Progress{Offsets: []int64{1}}},
		{Sources: []*mirrorv1.Source{a, b}, Progress: &mirrorv1.Progress{Offsets: []int64{2, 3}}},
	})
	if len(got.Sources) != 2 || !slices.Equal(got.Shards[0].Offsets, []int64{1, 0}) || !slices.Equal(got.Shards[1].Offsets, []int64{3, 2}) {
		t.Errorf("the barrier is %v", got)
	}
}

// A group that moved any sooner would skip the deletes of the expired rows, and keep those rows for good.
func TestAConsistentJobPassesOnlyOnceTheSameEventsHaveExpired(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, consistent: true, ttl: 12s, window: {global: true}, emit: {sinks: [{kafka: {topic: out}}]},
		sources: [{topic: t, format: json, time: ts, unique: id, key: [k], aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	apply := func(c shard.Command) *shard.State {
		if res := m.Apply(m.State().Index+1, shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
			t.Fatalf("%T: %+v", c, res)
		}
		return m.State()
	}
	id := catalog.GenerationOf(1, 1)
	apply(&shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	behind := apply(&shard.Step{Generation: id, Cut: cut.Cut{Events: &cut.EventTime{Expired: 1000}}})
	ahead := apply(&shard.Step{Generation: id, Cut: cut.Cut{Events: &cut.EventTime{Expired: 2000}}})

	b := Join(id, "kafka", []*mirrorv1.NoteResponse{Note(ahead, ahead.Generation(id).For("kafka"))})
	if got := MissingInput(behind, behind.Generation(id), b.Sources, b.Shards[0]); got != "events to expire" {
		t.Errorf("a shard that has expired fewer events waits for %q", got)
	}
	if got := MissingInput(ahead, ahead.Generation(id), b.Sources, b.Shards[0]); got != "" {
		t.Errorf("a shard that has expired the same events waits for %q", got)
	}
}
