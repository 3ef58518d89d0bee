package worker

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// The lag is summed over a topic's partitions. Markers that were read don't count, and logs with an unknown end are left out.
func TestATopicsLagIsSummedOverPartitionsWithAKnownEnd(t *testing.T) {
	source := func(partition int32) crdt.Source {
		return crdt.Source{Region: "a", Topic: "events", Partition: partition}
	}
	f := &feeder{job: &plan.Plan{Name: "toy"}}
	f.mu.at = map[crdt.Source]sourceProgress{
		source(0): {offset: 3, end: 10},
		source(1): {offset: 5, end: 7, read: EmptyRange{From: 5, To: 6}},
		source(2): {offset: 1, end: -1},
	}
	f.mu.sources = map[crdt.Source]Source{source(0): {}, source(1): {}, source(2): {}, source(3): {}}
	w := &Worker{}
	w.mu.feeders = map[work]*feeder{{}: f}
	registry := prometheus.NewRegistry()
	registry.MustRegister(w)
	families, err := registry.Gather()
	if err != nil || len(families) != 1 || len(families[0].GetMetric()) != 1 {
		t.Fatalf("%v, %v", families, err)
	}
	if got := families[0].GetMetric()[0].GetGauge().GetValue(); got != 7+1 {
		t.Errorf("%v records behind", got)
	}
}
