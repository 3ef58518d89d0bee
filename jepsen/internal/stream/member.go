package stream

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Member is an ordinary member of a consumer group. It commits what it has processed once a second, and without a committed offset it
// begins at the start of a partition.
type Member struct {
	Group, Topic string
	// Lag is how long after fetching a record it processes it.
	Lag time.Duration
}

// maxLagging bounds the records that a Member has fetched and not processed.
const maxLagging = 1 << 14

// Consume joins the group in a region, and processes records until ctx ends. It does not wait for its broker to let it leave.
func (m Member) Consume(ctx context.Context, s *stage.Stage, in *cluster.Region, process func(Record)) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(in.Kafka...), kgo.ConsumerGroup(m.Group), kgo.ConsumeTopics(m.Topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(2*time.Second), kgo.RebalanceTimeout(6*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryAfter }), kgo.MetadataMinAge(retryAfter), kgo.DisableClientMetrics())
	if err != nil {
		return err
	}
	defer func() { go c.Close() }()
	type fetched struct {
		record *kgo.Record
		at     time.Time
	}
	lagging := make(chan fetched, maxLagging)
	go func() {
		defer close(lagging)
		for ctx.Err() == nil {
			fetches := c.PollFetches(ctx)
			for r := range fetches.RecordsAll() {
				lagging <- fetched{r, time.Now()}
			}
			if fetches.Err() != nil { // the client retries by itself
				clock.Sleep(ctx, retryAfter)
			}
		}
	}()
	for f := range lagging {
		clock.Sleep(ctx, time.Until(f.at.Add(m.Lag)))
		if ctx.Err() == nil {
			r := recordOf(f.record)
			r.Region, r.Arrived = in.Name, s.Journal.Now()
			process(r)
			c.MarkCommitRecords(f.record)
		}
	}
	return nil
}
