package parts

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"sync"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// clockSettings are those of plan.ClockTopic. A broker's own timestamps let it take the ticks of a wrong clock, which are reported only
// if they arrive. Retention deletes only whole segments.
var clockSettings = map[string]string{
	"cleanup.policy": "delete", "retention.ms": clockRetention, "segment.ms": "86400000", "message.timestamp.type": "LogAppendTime",
}

// clockRetention is a week. A job that is paused for longer, or restored from further back, needs a seal to go on.
const clockRetention = "604800000"

// tickWriter writes to plan.ClockTopic.
type tickWriter struct {
	mu       sync.Mutex
	producer *kafka.Producer // nil before the first tick, and after a failure
}

var _ coordinator.Ticker = (*cluster)(nil)

// WriteTicks implements coordinator.Ticker.
func (k *cluster) WriteTicks(ctx context.Context, ticks []log.Message) error {
	client, err := k.asKafka()
	if err != nil {
		return err
	}
	w := &k.ticks
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.producer == nil {
		if err := makeClockTopic(ctx, client); err != nil {
			return err
		}
		w.producer, err = kafka.NewProducer(client, kafka.ProducerConfig{}, k.logger)
		if err != nil {
			return err
		}
	}
	if err = w.producer.Produce(ctx, ticks); err != nil { // the topic may have been deleted
		w.producer.Close()
		w.producer = nil
	}
	return err
}

// BoundTicks implements coordinator.Ticker.
func (k *cluster) BoundTicks(ctx context.Context) error {
	client, err := k.asKafka()
	if err != nil {
		return err
	}
	settings, err := client.Settings(ctx, plan.ClockTopic)
	if err != nil || settings["retention.ms"] != "-1" || cmp.Or(settings["retention.bytes"], "-1") != "-1" {
		return err
	}
	return client.Configure(ctx, plan.ClockTopic, "retention.ms", clockRetention)
}

// makeClockTopic needs no right to create the topic if an operator has done that.
func makeClockTopic(ctx context.Context, client *kafka.Client) error {
	known, err := client.Describe(ctx, plan.ClockTopic)
	if err != nil {
		return err
	}
	if known[plan.ClockTopic].Partitions > 0 {
		return checkClockTopic(ctx, client)
	}
	_, err = client.CreateTopic(ctx, plan.ClockTopic, 1, 0, clockSettings)
	return err
}

// tickValue matches a plan.Tick, and the tombstone of a removed region.
var tickValue = regexp.MustCompile(`^(\{"time":-?\d+\})?$`)

// checkClockTopic fails if a partition begins with anything but a tick. Later records don't count, so a stray one stops no clock.
func checkClockTopic(ctx context.Context, client *kafka.Client) error {
	spans, err := client.Spans(ctx, plan.ClockTopic)
	if err != nil {
		return err
	}
	for p, span := range spans {
		if span.Start >= span.End {
			continue
		}
		first, _, err := client.Fetch(ctx, p, span.Start, 1<<10)
		if err != nil {
			return err
		}
		if len(first) > 0 && !tickValue.Match(first[0].Value) {
			return fmt.Errorf("%w, as at offset %d of %s", coordinator.ErrForeignClock, first[0].Offset, p)
		}
	}
	return nil
}

func (w *tickWriter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.producer != nil {
		w.producer.Close()
	}
}
