package parts

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
)

// A cluster that was never reached does not answer, and neither does one that is gone.
func TestAKafkaNeverReachedOrGoneIsReportedAsNotAnswering(t *testing.T) {
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	k := &cluster{config: kafka.Config{Brokers: b.Addrs()}, logger: hclog.NewNullLogger(), up: make(chan struct{})}
	defer k.close()
	registry := prometheus.NewRegistry()
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { k.watch(ctx, registry, 10*time.Millisecond) })
	await := func(what string, want float64) {
		t.Helper()
		deadline := time.After(time.Minute)
		for {
			families, err := registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			if len(families) == 1 && families[0].GetMetric()[0].GetGauge().GetValue() == want {
				return
			}
			select {
			case <-deadline:
				t.Fatalf("%s: the metric says %v", what, families)
			case <-time.After(10 * time.Millisecond):
			}
		}
	}
	await("before the first answer", 0)
	if err := k.connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	await("connected", 1)
	b.Close()
	await("gone", 0)
}
