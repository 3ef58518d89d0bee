package parts

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

func TestAForeignTopicGetsNoTicks(t *testing.T) {
	for first, want := range map[string]error{string(plan.Tick(1)): nil, "": nil, `{"time":1,"employee":7}`: coordinator.ErrForeignClock} {
		broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, plan.ClockTopic))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(broker.Close)
		write := func(value []byte) error { // as a node that has just started
			k := &cluster{logger: hclog.NewNullLogger(), up: make(chan struct{}), config: kafka.Config{Brokers: broker.ListenAddrs()}}
			defer k.close()
			if err := k.connect(t.Context()); err != nil {
				return err
			}
			return k.WriteTicks(t.Context(), []log.Message{{Topic: plan.ClockTopic, Key: []byte("a"), Value: value}})
		}
		if err := write([]byte(first)); err != nil {
			t.Fatal(err)
		}
		if err := write(plan.Tick(2)); !errors.Is(err, want) {
			t.Errorf("after %q: got %v, want %v", first, err, want)
		}
	}
}

func TestOldTicksAreDeletedUnlessAnOperatorHasBoundedTheTopic(t *testing.T) {
	for _, x := range []struct {
		existing map[string]string
		want     string
	}{
		{nil, clockRetention},
		{map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}, clockRetention}, // of earlier builds
		{map[string]string{"retention.ms": "86400000"}, "86400000"},
		{map[string]string{"retention.ms": "-1", "retention.bytes": "1000000"}, "-1"},
	} {
		broker, err := kfake.NewCluster(kfake.NumBrokers(1))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(broker.Close)
		k := &cluster{logger: hclog.NewNullLogger(), up: make(chan struct{}), config: kafka.Config{Brokers: broker.ListenAddrs()}}
		t.Cleanup(k.close)
		if err := k.connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		client, err := k.asKafka()
		if err == nil && x.existing != nil {
			_, err = client.CreateTopic(t.Context(), plan.ClockTopic, 1, 0, x.existing)
		}
		err = errors.Join(err, k.WriteTicks(t.Context(), []log.Message{{Topic: plan.ClockTopic, Value: plan.Tick(1)}}), k.BoundTicks(t.Context()))
		if got, _ := client.Settings(t.Context(), plan.ClockTopic); err != nil || got["retention.ms"] != x.want {
			t.Errorf("%v: retention.ms is %s, want %s: %v", x.existing, got["retention.ms"], x.want, err)
		}
	}
}
