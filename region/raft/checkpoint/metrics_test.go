package checkpoint

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/objects"
)

// The next keeper of the region's checkpoints knows when the last one was made, before it makes one itself.
func TestTheNextKeeperKnowsTheNewest(t *testing.T) {
	w := newWorld(t, new(objects.Memory), 1, "a", "b")
	cut, err := w.keeper("a", Policy{}).Checkpoint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	next := w.keeper("b", Policy{})
	registry := prometheus.NewRegistry()
	registry.MustRegister(next.o.Metrics)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { next.Run(ctx) })
	defer running.Wait()
	defer cancel()
	newest := func() float64 {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "watershed_checkpoint_timestamp_seconds" {
				return f.GetMetric()[0].GetGauge().GetValue()
			}
		}
		return -1
	}
	deadline := time.After(time.Minute)
	for newest() != float64(cut.At.UnixMilli())/1000 {
		select {
		case <-deadline:
			t.Fatalf("it says %v, the newest is of %v", newest(), cut.At)
		case <-time.After(time.Millisecond):
		}
	}
}
