package coordinator

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// stopOf returns the offset at which a rescale stops a task, or nil.
func stopOf(st *shard.State, reg *catalog.Catalog, t Task) *int64 {
	r := reg.Rescale(t.Generation)
	if !st.Obeys(r) {
		return nil
	}
	offset, _ := r.Stop.Offsets.Of(t.Source)
	return &offset
}

// awaitsOrigin reports whether only a source's own region may read it, since that may have yet to copy its state to the new shards.
func awaitsOrigin(reg *catalog.Catalog, t Task) bool {
	r := reg.Rescale(t.Generation)
	return r.Pending() && r.To == t.Generation
}

// originalOf returns the generation in whose name another one writes its side outputs, or nil. shards is the deployment's number.
func originalOf(reg *catalog.Catalog, id crdt.GenerationID, shards int) *regionv1.Original {
	e, rescaled := reg.Original(id)
	if !rescaled {
		return nil
	}
	return &regionv1.Original{Generation: e.Generation[:], Suffix: e.Tag.Suffix(), Shards: uint32(job.ShardsOf(e.Pinned, shards).Count)}
}

// replacedBy returns the old generation of a rescale, if a task is the new one's, and else nil.
func replacedBy(st *shard.State, reg *catalog.Catalog, t Task) *shard.Generation {
	if r := reg.Rescale(t.Generation); r.Underway() && r.To == t.Generation {
		return st.Generation(r.From)
	}
	return nil
}

// sidesFrom returns the offset below which that generation has written a task's side outputs. It does so before any point moves.
func sidesFrom(st *shard.State, reg *catalog.Catalog, t Task) int64 {
	old := replacedBy(st, reg, t)
	if old == nil {
		return 0
	}
	at, _ := old.Point(t.Source)
	return at.Offset
}

// pairSideWriters separates the tasks that go to the worker of another one, and maps them to it. The two write side outputs under one
// transactional id, so two workers would keep fencing each other.
func pairSideWriters(st *shard.State, reg *catalog.Catalog, tasks []Task) (free []Task, paired map[Task]Task) {
	paired = map[Task]Task{}
	for _, t := range tasks {
		old := replacedBy(st, reg, t)
		if old != nil && slices.Contains(tasks, Task{old.ID, t.Source}) {
			paired[t] = Task{old.ID, t.Source}
		} else {
			free = append(free, t)
		}
	}
	return free, paired
}
