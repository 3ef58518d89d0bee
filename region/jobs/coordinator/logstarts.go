package coordinator

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// fetchesAtOnce is how many partitions LogStarts reads at the same time.
const fetchesAtOnce = 16

// LogStarts returns where those partitions of some topics begin whose first records were deleted. Any node can answer.
func (c *Coordinator) LogStarts(ctx context.Context, topics []string) (*peerv1.LogStartsResponse, error) {
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	known, err := c.o.Logs.Describe(ctx, topics...)
	if err != nil {
		return nil, err
	}
	out := &peerv1.LogStartsResponse{}
	var fetching errgroup.Group
	fetching.SetLimit(fetchesAtOnce)
	if topics = lists.Filter(topics, func(topic string) bool { return known[topic].Partitions > 0 && !known[topic].OnlyCompacted }); topics == nil {
		return out, nil
	}
	spans, err := c.o.Logs.Spans(ctx, topics...)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		for index := range known[topic].Partitions {
			p := log.Partition{Topic: topic, Index: index}
			if spans[p].Start == 0 {
				continue
			}
			start := &peerv1.LogStart{Topic: topic, Partition: index, Offset: spans[p].Start}
			out.Starts = append(out.Starts, start)
			fetching.Go(func() (err error) {
				start.TimestampMs, err = c.startStamp(ctx, p, spans[p])
				return err
			})
		}
	}
	if err := fetching.Wait(); err != nil {
		return nil, err
	}
	return out, nil
}
