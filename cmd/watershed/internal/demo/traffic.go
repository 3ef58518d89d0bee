package demo

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
)

const (
	batchEvery  = 40 * time.Millisecond
	markerEvery = 120 * time.Millisecond
	maxBatch    = 5000 // events
)

// source is a partition of a topic in a region's log. It has one writer.
type source struct {
	region    string
	topic     string
	partition int32
	script    *eventGenerator
	tally     *tally       // of the log's content; only the writer uses it until it has ended
	written   atomic.Int64 // number of records in the log, which is the next offset
	probe     *probe       // measures the region's markers; set in one source per region
}

// traffic writes events to all regions' logs.
type traffic struct {
	sources []*source
	rate    int // events per second, over all sources
}

// newTraffic creates the sources: every partition of both topics in every region.
func newTraffic(regions []string, partitions int32, rate int, seed uint64) *traffic {
	t := &traffic{rate: rate}
	for i, region := range regions {
		for _, topic := range []string{requestsTopic, pingsTopic} {
			for p := range partitions {
				seed++
				t.sources = append(t.sources, &source{
					region: region, topic: topic, partition: p, script: newScript(seed, topic == requestsTopic, i), tally: newTally(),
				})
			}
		}
	}
	return t
}

// markers returns the source that writes a region's markers.
func (t *traffic) markers(region string) *source {
	s, _ := lists.Find(t.sources, func(s *source) bool { return s.region == region && s.topic == requestsTopic })
	return s
}

// run writes until ctx ends, then closes all windows and returns the time up to which they are closed. brokers lists each
// region's brokers. If it returns nil, every record is in its log once, in the order in which the tallies counted it.
func (t *traffic) run(ctx context.Context, brokers map[string][]string, logger hclog.Logger) (closed int64, err error) {
	logs, err := workload.DialLogs(ctx, brokers, logger)
	if err != nil {
		return 0, fmt.Errorf("generate events: %w", err)
	}
	defer logs.Close()
	// A record with an unknown outcome would spoil the report, so the last batch is written completely after ctx has ended.
	writing := context.WithoutCancel(ctx)
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range t.sources {
		rate := float64(t.rate) / float64(len(t.sources))
		g.Go(func() error { return s.run(ctx, writing, logs[s.region], rate) })
	}
	if err := g.Wait(); err != nil {
		return 0, fmt.Errorf("generate events: %w", err)
	}
	now := time.Now().UnixMilli()
	for _, s := range t.sources {
		if err := s.write(writing, logs[s.region], now, []event{s.script.closing(now)}); err != nil {
			return 0, fmt.Errorf("generate events: %w", err)
		}
	}
	return closingTime(now) - bound, nil
}

// run writes rate events per second until ctx ends. It catches up after a slow log has held it up, with batches of at most
// maxBatch.
func (s *source) run(ctx, writing context.Context, p workload.Log, rate float64) error {
	var marked time.Time
	for now, due := range workload.Due(ctx, rate, batchEvery, maxBatch) {
		var batch []event
		for range due {
			batch = append(batch, s.script.next(now.UnixMilli()))
		}
		if s.probe != nil && now.Sub(marked) >= markerEvery {
			marked = now
			batch = append(batch, s.script.mark(now.UnixMilli()))
		}
		if err := s.write(writing, p, now.UnixMilli(), batch); err != nil {
			return err
		}
	}
	return nil
}

// write writes a batch to the log at the time now, and counts it.
func (s *source) write(ctx context.Context, p workload.Log, now int64, batch []event) error {
	messages := make([]log.Message, len(batch))
	for i, e := range batch {
		messages[i] = log.Message{Topic: s.topic, Partition: s.partition, Timestamp: now, Value: e.body}
		if s.tally.take(e, now) == counted && e.marker {
			s.probe.sent(windowEnd(e.time))
		}
	}
	if err := p.Produce(ctx, messages); err != nil {
		return err
	}
	s.written.Add(int64(len(batch)))
	return nil
}

// total merges all tallies, once the writers have ended.
func (t *traffic) total() *tally {
	out := newTally()
	for _, s := range t.sources {
		out.merge(s.tally)
	}
	return out
}

// written returns the number of records in a region's log.
func (t *traffic) written(region string) (n int64) {
	for _, s := range t.sources {
		if s.region == region {
			n += s.written.Load()
		}
	}
	return n
}
