package read

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// StageNamed returns what a read of a stage sees, or of the job for "".
func StageNamed(st *shard.State, id crdt.GenerationID, name string) (*shard.StageView, error) {
	v, err := newView(catalog.Lineage{}, &catalog.Generation{ID: id}, st).ofStage(name)
	return v.serving(), err
}

// WatchAll counts the rows that a watcher of a whole stage is told, until ctx ends. The shard needs no node around it.
func WatchAll(ctx context.Context, r followed, id crdt.GenerationID, stage string, told *atomic.Int64) error {
	g, err := StageNamed(r.State(), id, stage)
	if err != nil {
		return err
	}
	s := New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()})
	w := newWatch(s, nil, view{}, &segment{generation: id, stage: g.Number(), selection: selection{spec: g.Spec}}, nil)
	f := newBroadcast(s, w, r, func(*shard.State, *shard.StageView, bool) *watershedv1.ShardState { return new(watershedv1.ShardState) })
	f.lineage = r.State().Lineage(g.Generation)
	f.add(w)
	defer f.listen()()
	defer clock.Beside(ctx, f.run)()
	for clock.Await(ctx, w.wake) == nil {
		w.mu.Lock()
		queue, rows, all, err := w.mu.queue, w.mu.rows, w.mu.all, w.mu.err
		w.takeQueue()
		w.mu.Unlock()
		clock.Wake(f.taken)
		releaseAll(queue)
		if all || err != nil {
			return cmp.Or(err, errors.New("it has to read all rows"))
		}
		told.Add(int64(rows))
	}
	return nil
}
