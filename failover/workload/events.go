package workload

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/kafka"
)

// Due yields, once in each interval until ctx ends, the time and how many events are due at a rate per second. After a delay it
// catches up, with no more than most events.
func Due(ctx context.Context, rate float64, interval time.Duration, most int) iter.Seq2[time.Time, int] {
	return func(yield func(time.Time, int) bool) {
		owed, last := 0.0, time.Now()
		for now := range clock.Ticks(ctx, interval) {
			owed, last = min(owed+rate*now.Sub(last).Seconds(), float64(most)), now
			n := int(owed)
			if owed -= float64(n); !yield(now, n) {
				return
			}
		}
	}
}

// Log is a region's Kafka.
type Log struct {
	Admin *kafka.Client
	*kafka.Producer
}

// Logs are the logs of several regions, by region.
type Logs map[string]Log

// DialLogs connects to the brokers of each region.
func DialLogs(ctx context.Context, brokers map[string][]string, logger hclog.Logger) (Logs, error) {
	logs := Logs{}
	for region, addresses := range brokers {
		log, err := DialLog(ctx, kafka.Config{Brokers: addresses}, logger)
		if err != nil {
			logs.Close()
			return nil, fmt.Errorf("region %s: %w", region, err)
		}
		logs[region] = log
	}
	return logs, nil
}

// DialLog connects to one cluster.
func DialLog(ctx context.Context, config kafka.Config, logger hclog.Logger) (Log, error) {
	c, err := kafka.Dial(ctx, config, logger)
	if err != nil {
		return Log{}, err
	}
	p, err := kafka.NewProducer(c, kafka.ProducerConfig{}, logger)
	if err != nil {
		c.Close()
		return Log{}, err
	}
	return Log{c, p}, nil
}

// Close closes all connections.
func (logs Logs) Close() {
	for _, l := range logs {
		l.Close()
		l.Admin.Close()
	}
}
