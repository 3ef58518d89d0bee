package peer

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
)

// walkedReplica notes when its state is read, which every turn of a walk does.
type walkedReplica struct {
	Replica
	config *shard.Config
	state  *shard.State

	mu      sync.Mutex
	changed clock.Signal
	turns   []time.Time
}

func (r *walkedReplica) Config() *shard.Config { return r.config }

func (r *walkedReplica) State() *shard.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.turns = slices.Compact(append(r.turns, time.Now()))
	return r.state
}

func (r *walkedReplica) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed.Next()
}

func (r *walkedReplica) change() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed.Send()
}

// pauses returns the seconds before each turn since its last call, which was at began.
func (r *walkedReplica) pauses(began time.Time) (list []int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, turn := range r.turns {
		list, began = append(list, int(turn.Sub(began)/time.Second)), turn
	}
	r.turns = nil
	return list
}

// The peer is not connected, so each walk ends in one turn.
func TestTheWalkForDroppedDeletesSlowsDownUntilARegionChanges(t *testing.T) {
	tableJob, err := job.LoadJob("count", []byte(`{name: count, retention: 1m, window: {global: true}, select: {v: v},
  sources: [{topic: events, format: json, table: true, envelope: upsert, time: {field: ts, unit: ms}, key: [k]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	config, states := statesOf(t)
	g := states[1].Generations()[0]
	g.Plan, g.Horizon = tableJob, 1
	if !g.MayHaveDropped() {
		t.Fatal("the job drops no deletes")
	}
	synctest.Test(t, func(t *testing.T) {
		r := &walkedReplica{config: config, state: states[1]}
		s := New(Options{Identity: Identity{Self: "b", Members: []Member{{Region: "a"}, {Region: "b"}}}, Replica: r})
		go s.pullers[0].recallDeletes(t.Context())
		for _, c := range []struct {
			after string
			do    func()
		}{{"the start", func() {}}, {"a change in this region", r.change}, {"a change in the other one", s.stir}} {
			began := time.Now()
			c.do()
			clock.Sleep(t.Context(), 2*time.Minute)
			if got, want := r.pauses(began), []int{1, 1, 2, 4, 8, 16, 32, 32}; !slices.Equal(got, want) {
				t.Errorf("after %s the walks are %v s apart, want %v", c.after, got, want)
			}
		}
	})
}
