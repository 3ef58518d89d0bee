package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
)

// warmBroker sends small transactions through a broker, and reads them. A broker in production has run millions of them. A new one
// interprets that code, and compiles it on the cores that are measured.
func warmBroker(ctx context.Context, address string, j *plan.Plan, take time.Duration) error {
	const name, writers, rowsEach = "bench-warm", 2, 50
	client, err := dialTopic(ctx, address, name)
	if err != nil {
		return err
	}
	defer client.Close()
	reader, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer reader.Close()
	defer clock.Beside(ctx, func(ctx context.Context) {
		for ctx.Err() == nil {
			reader.PollFetches(ctx)
		}
	})()
	rows, _ := sinkRows(j, rowsEach)
	until := time.Now().Add(take)
	var group errgroup.Group
	for shard := range uint32(writers) {
		group.Go(func() error {
			o, err := openTopic(ctx, client, emit.Spec{Deployment: name, Stage: j.Last(), Shard: shard, Epoch: 1, Sinks: []sinks.Sink{sinks.KafkaSink{Topic: name}}})
			if err != nil {
				return err
			}
			defer o.Close()
			for err == nil && time.Now().Before(until) {
				err = errors.Join(o.Write(ctx, rows), o.Commit(ctx, "warm"))
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("warm the broker: %w", err)
	}
	return nil
}
