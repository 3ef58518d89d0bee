package cost

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/meter"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestARegionsCostsAreThoseOfItsNodesInTheLastMinute(t *testing.T) {
	jobs := []Job{
		{ID: crdt.GenerationID{1}, Name: "cheap", Stages: []string{"(last)"}},
		{ID: crdt.GenerationID{2}, Name: "dear", Stages: []string{"pairs", "(last)"}, Bytes: []uint64{100, 1}},
	}
	const step = 5 * time.Second
	node := func(blocked time.Duration) []*watershedv1.JobCost {
		var b Book
		b.Add(step, 1, map[meter.Key]*meter.Times{{Generation: jobs[0].ID}: {meter.Read: time.Hour}}, jobs) // too long ago
		for range window / step {
			b.Add(step, 1, map[meter.Key]*meter.Times{
				{Generation: jobs[1].ID}:                      {meter.Read: step / 4, meter.Feed: step / 2},
				{Generation: jobs[1].ID, Stage: 1, Sink: "s"}: {meter.Blocked: blocked},
				{Generation: crdt.GenerationID{3}}:            {meter.Read: step}, // deleted
			}, jobs)
		}
		if got := b.busy["dear"][series{"pairs", meter.Feed}]; got != 30 {
			t.Errorf("%v busy seconds; want 30", got)
		}
		if b.Add(step, 1, map[meter.Key]*meter.Times{}, jobs[1:]); b.busy["cheap"] != nil {
			t.Error("a deleted job keeps its series")
		}
		return b.Recent(jobs)
	}
	all := Join(slices.Concat(node(step), node(step/2)))
	near := func(got, want float64) bool { return math.Abs(got-want*11/12) < 1e-9 } // the last step is empty
	dear := all[0]
	if dear.Name != "dear" || !near(dear.Cost.BusyCores, 1.5) || dear.Cost.StateBytes != 202 || !near(dear.Cost.Backpressure, 1) ||
		!near(dear.Stages[0].BusyCores["feed"], 1) || dear.Stages[0].Cost.Backpressure != 0 || !near(dear.Sinks[0].Backpressure, 1) {
		t.Errorf("the first job is %v", dear)
	}
	if len(all) != 2 || all[1].Cost.BusyCores != 0 {
		t.Errorf("the others are %v", all[1:])
	}
}

func TestAShardsLoadIsAtMostTheProcessorTimeThatWasUsed(t *testing.T) {
	id, other := crdt.GenerationID{1}, crdt.GenerationID{2}
	for cores, scale := range map[float64]float64{3: 1, 1: 0.5} {
		var b Book
		b.Add(4*time.Second, cores, map[meter.Key]*meter.Times{
			{Generation: id}:                      {meter.Read: 2 * time.Second},
			{Generation: id, Shard: 1}:            {meter.Apply: time.Second, meter.Feed: time.Second, meter.Blocked: 3 * time.Second},
			{Generation: id, Shard: 1, Sink: "s"}: {meter.Emit: time.Second, meter.Blocked: 2 * time.Second},
			{Generation: id, Shard: 2}:            {meter.Apply: time.Second},
			{Generation: other, Shard: 1}:         {meter.Apply: time.Second, meter.Feed: time.Second},
		}, nil)
		s := &reportv1.ShardLoad{Generation: id[:], Shard: 1}
		load := &reportv1.Load{Shards: []*reportv1.ShardLoad{s}}
		b.AddLoad(load)
		if load.UsedCores != cores || s.BusyCores != 0.75*scale || s.Others != 0.25*scale || s.SlowestSink != "s" || s.SinkBackpressure != 0.5 {
			t.Errorf("with %v cores: %v", cores, load)
		}
	}
}
