package read

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// newMachine returns the first of some shards of region a.
func newMachine(t *testing.T, shards int) *shard.Machine {
	t.Helper()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: shards, Owner: true}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

func mustApply(t *testing.T, m *shard.Machine, c shard.Command) {
	t.Helper()
	if res, _ := m.Apply(m.State().Index+1, shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
		t.Fatalf("%T: %+v", c, res)
	}
}

func TestAStageIsRefusedUntilEveryShardHasFedIt(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, sources: [{stage: b, aggregates: {m: max(n)}}],
		stages: {b: {sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1m}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	m := newMachine(t, 2)
	id := catalog.GenerationOf(1<<16|1, 1)
	apply := func(c shard.Command) error {
		mustApply(t, m, c)
		return checkFed(m.State().Generation(id).Result())
	}
	_ = apply(&shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	feed := shard.Feed{Generation: id, Edge: 1, Cursor: shard.FeedCursor{Index: 1}}
	if err := apply(&feed); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "its stage (last) is still waiting for the first batch from shard 1") {
		t.Errorf("after one Feed: %v", err)
	}
	feed.From = 1
	if err := apply(&feed); err != nil {
		t.Errorf("after both: %v", err)
	}
}

func TestAWatchThatFallsBehindEndsOnlyIfItMissesARetraction(t *testing.T) {
	for _, vanish := range []bool{false, true} {
		w := watcher()
		w.enqueue(&changes{rows: make([]*rows.Row, 1), vanish: vanish})
		w.enqueue(&changes{rows: make([]*rows.Row, maxQueued)})
		if !w.mu.all || errors.Is(w.mu.err, errMissedRetractions) != vanish {
			t.Errorf("with vanished rows %t: %v", vanish, w.mu.err)
		}
	}
}

func TestAWatchRemembersADeleteThatMayGoBeforeItIsRead(t *testing.T) {
	for retention, want := range map[string]int{"forever": 0, "1h": 1} {
		p, err := job.LoadJob("a", []byte(`{name: a, retention: `+retention+`, select: {v: v},
			sources: [{topic: a, format: json, table: true, envelope: upsert, key: [k]}]}`))
		if err != nil {
			t.Fatal(err)
		}
		f := &broadcast{spec: p.First(), window: p.First().Window, slots: p.First().Keys()}
		f.mu.dirty = map[string]ends{}
		f.mu.emptied = map[sentKey]struct{}{}
		for key, deletes := range map[string]bool{"stays": false, "goes": true} {
			cell := rows.VersionCell(1, 1, deletes, nil)
			slot := crdt.Slot{Time: crdt.MaxTime, Key: []byte(key)}
			f.observe(shard.Change{Added: []crdt.Delta{{Slot: slot, Cell: cell.AppendTo(nil, record.Schema(true))}}})
		}
		if _, goes := f.mu.emptied[sentKey{crdt.MaxTime, "goes"}]; len(f.mu.emptied) != want || goes != (want > 0) {
			t.Errorf("with the retention %s, these rows may vanish: %v", retention, f.mu.emptied)
		}
	}
}
