package worker

import (
	"maps"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
)

const foldingJob = `
name: counts
sources:
  - {topic: events, format: json, time: {field: ts, unit: ms}, max_future: none, key: [k], takes: {ts: int}}
fold: {call: tests.fold, version: 1, every: 10ms, gives: {n: int}}
emit: {from: owner, sinks: [{kafka: {topic: broken}}]}
`

// A recount reports whatever differs from the worker's points and cells as a mistake.
func TestARereadingComesToTheWorkersPointsAndCells(t *testing.T) {
	for name, c := range map[string]struct {
		file      string
		functions processor.Functions
		passed    []int64 // in partition 1
		start     int64
		counted   uint64
	}{
		"a function and a verdict": {askingJob, &poisoned{}, []int64{20}, crdt.MinTime, 2 * 1199},
		"a start":                  {jobFile, nil, nil, 2000, 200},
		"a fold":                   {foldingJob, nil, nil, crdt.MinTime, 1200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, 1)
			b.file, b.functions, b.pinned = c.file, c.functions, true
			passed := map[crdt.Source][]int64{b.sources[1].ID: c.passed}
			b.produce(1200, onePoison)
			b.start(func(a *Assigned) { a.Start, a.Passed = &c.start, passed })
			b.await("all is taken", func() bool { return b.everywhereAt(600) })
			b.stop()

			j, err := job.LoadJob("job", []byte(c.file))
			if err != nil {
				t.Fatal(err)
			}
			points, count := crdt.Frontier{}, map[string]uint64{}
			for _, s := range b.sources {
				r := Rereading{Log: b.client, Job: j.From(c.start), Functions: c.functions, Source: s.ID, Passed: passed[s.ID], Logger: hclog.NewNullLogger()}
				err := r.Run(t.Context(), s.First, []int64{10, 21, 600}, func(at crdt.Point, deltas []crdt.Delta) error {
					points[s.ID] = at
					for _, d := range deltas {
						records, _, _, err := crdt.CellHead(d.Cell)
						if err != nil {
							return err
						}
						count[string(d.Slot.Key)] += records
					}
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			if held := b.region.shards[0]; b.counted() != c.counted || !maps.Equal(points, held.points) || !maps.Equal(count, held.count) {
				t.Errorf("read again: %+v, %v; the worker's: %+v, %v", points, count, held.points, held.count)
			}
		})
	}
}
