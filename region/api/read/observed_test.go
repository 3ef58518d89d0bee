package read

import (
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// lateObserved is a shard whose observer hears of a command only once somebody waits for that.
type lateObserved struct {
	*shard.Machine
	observer func(shard.Change) // nil at first
	applied  chan struct{}      // closed when snapshots have the command
	awaited  chan struct{}
	await    func() // closes awaited
}

func newLateObserved(t *testing.T) *lateObserved {
	r := &lateObserved{applied: make(chan struct{}), awaited: make(chan struct{})}
	r.await = sync.OnceFunc(func() { close(r.awaited) })
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err == nil {
		r.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal, Observe: r.notify,
			Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1, Owner: true}})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

func (r *lateObserved) notify(c shard.Change) {
	if r.observer != nil {
		close(r.applied)
		<-r.awaited
		r.observer(c)
	}
}

func (r *lateObserved) Observe(call func(shard.Change)) (stop func()) {
	r.observer = call
	return func() {}
}

func (r *lateObserved) BetweenCommands(do func()) {
	r.await()
	r.Machine.BetweenCommands(do)
}

// For a consistent job, that state's cut is what subscribers are told that they have.
func TestABroadcastSendsAllRowsOfTheStateThatItNames(t *testing.T) {
	j, err := job.LoadJob("a.yaml", []byte(`{name: a, window: {global: true},
		sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	r, id, source := newLateObserved(t), catalog.GenerationOf(1<<16|1, 1), crdt.Source{Region: "a", Topic: "t"}
	first := crdt.FirstPoint(source, 0)
	mustApply(t, r.Machine, &shard.AddGeneration{ID: id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	mustApply(t, r.Machine, &shard.AddSources{Generation: id, Origin: "a", Sources: []crdt.SourcePoint{{Source: source, Point: first}}})

	g := r.State().Generation(id).Result()
	s := New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()})
	w := newWatch(s, nil, view{}, &segment{generation: id, selection: selection{spec: g.Spec}}, nil)
	f := newBroadcast(s, w, r, func(*shard.State, *shard.StageView, bool) *watershedv1.ShardState { return nil })
	defer f.listen()()

	cell := crdt.NewCell(j.Last().Schema())
	cell.Touch(1)
	cell.Add(0, crdt.Null(), crdt.Order{Time: 1, Source: &source})
	advance := &shard.Advance{Advance: crdt.Advance{Generation: id, Origin: "a",
		Ranges: []crdt.Range{{Source: source, From: first.Mark(), To: first.After(0, crdt.Hash{}, crdt.MinTime, crdt.Counted)}},
		Deltas: []crdt.Delta{{Slot: crdt.Slot{Time: crdt.MaxTime, Key: crdt.Text("k").AppendKey(nil)}, Cell: cell.AppendTo(nil)}}}}
	var applying sync.WaitGroup
	defer applying.Wait()
	defer r.await()
	applying.Go(func() {
		if res, _ := r.Apply(r.State().Index+1, shard.Encode(advance)).(shard.Result); res.Code != shard.Applied {
			t.Errorf("%+v", res)
			close(r.applied)
		}
	})
	<-r.applied
	if got, err := f.changedRows(t.Context()); err != nil || got == nil || len(got.rows) != 1 {
		t.Errorf("the changes are %+v, want the command's row: %v", got, err)
	}
}
