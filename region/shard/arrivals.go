package shard

import (
	"maps"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// maxArrivals bounds the commands that are told apart, for each stage.
const maxArrivals = 64

// topicStages stands for all stages of a generation that read topics.
const topicStages = -1

// arrivals remembers when the records arrived that recent commands have brought, so that sinks can measure their latency. It is no
// part of the state.
type arrivals struct {
	mu sync.Mutex
	of map[stageID][]arrival // in the order of the log
}

// arrival is the time of the oldest record among the commands since the arrival before.
type arrival struct {
	index uint64 // of the last of them
	at    int64
}

// readArrival reads the time of a command that has one.
func readArrival(r *catalog.Reader) int64 {
	at := r.Varint()
	if r.Err == nil && at <= 0 {
		r.Fail("records that have arrived at %d", at)
	}
	return at
}

// note takes a command that has been applied. The records of an Advance without a time, such as another region's, arrive now.
func (x *arrivals) note(before, after *State, c Command, change *Change, now func() time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	add := func(id stageID, at int64) {
		x.add(id, arrival{after.Index, at})
		for _, fed := range change.inline {
			x.add(fed.stage, arrival{after.Index, at})
		}
	}
	var feeds []*Feed
	switch c := c.(type) {
	case *Advance:
		at := c.Arrived
		if at == 0 && now != nil {
			at = now().UnixMilli()
		}
		add(stageID{c.Generation, topicStages}, at)
	case *Feed:
		feeds = []*Feed{c}
	case *Feeds:
		feeds = c.List
	}
	for _, f := range feeds {
		if g := after.Generation(f.Generation); g != nil && f.Edge > 0 && f.Edge <= len(g.edges) {
			add(stageID{f.Generation, g.Edge(f.Edge).To}, f.Arrived)
		}
	}
	if len(after.generations) < len(before.generations) {
		maps.DeleteFunc(x.of, func(id stageID, _ []arrival) bool { return after.Generation(id.generation) == nil })
	}
}

func (x *arrivals) add(id stageID, next arrival) {
	if next.at == 0 {
		return
	}
	if x.of == nil {
		x.of = map[stageID][]arrival{}
	}
	list := x.of[id]
	if len(list) == maxArrivals { // the older half loses every other boundary
		const half = maxArrivals / 2
		for i := range half / 2 {
			list[i] = arrival{list[2*i+1].index, min(list[2*i].at, list[2*i+1].at)}
		}
		list = append(list[:half/2], list[half:]...)
	}
	x.of[id] = append(list, next)
}

// Arrived returns when the oldest record arrived that a stage has had news of since an index of the log, up to the snapshot. It returns 0
// if no such record is known.
func (s *Snapshot) Arrived(g *StageView, after uint64) int64 {
	x := &s.machine.arrivals
	var ids []stageID
	for _, stage := range g.Spec.MadeOf() {
		ids = append(ids, stageID{g.ID, stage.Number})
		if stage.ReadsTopics() {
			ids = append(ids, stageID{g.ID, topicStages})
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	oldest := int64(crdt.MaxTime)
	for _, id := range ids {
		for _, a := range x.of[id] {
			if a.index > after && a.index <= s.Index {
				oldest = min(oldest, a.at)
			}
		}
	}
	if oldest == crdt.MaxTime {
		return 0
	}
	return oldest
}
