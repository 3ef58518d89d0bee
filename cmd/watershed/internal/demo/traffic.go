package demo

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/log"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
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
	reader    *oracle.Reader
	counts    workload.Counts // of the log's records; only the writer uses it until it has ended
	written   atomic.Int64    // number of records in the log, which is the next offset
	probe     *probe          // measures the region's markers; set in one source per region
}

// traffic writes events to all regions' logs.
type traffic struct {
	sources  []*source
	expected *expected
	rate     int // events per second, over all sources
}

// newTraffic creates the sources: every partition of both topics in every region.
func newTraffic(regions []string, partitions int32, rate int, seed uint64) (*traffic, error) {
	x, err := newExpected()
	if err != nil {
		return nil, err
	}
	t := &traffic{expected: x, rate: rate}
	for i, region := range regions {
		for _, topic := range topics {
			for p := range partitions {
				seed++
				s := &source{region: region, topic: topic, partition: p, script: newScript(seed, topic == requestsTopic, i)}
				x.follow(s)
				t.sources = append(t.sources, s)
			}
		}
	}
	return t, nil
}

// markers returns the source that writes a region's markers.
func (t *traffic) markers(region string) *source {
	s, _ := lists.Find(t.sources, func(s *source) bool { return s.region == region && s.topic == requestsTopic })
	return s
}

// run writes until ctx ends, then closes all windows and returns the time up to which they are closed. brokers lists each
// region's brokers. If it returns nil, every record is in its log once, in the order in which the oracle read it.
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
		g.Go(func() error { return t.feed(ctx, writing, s, logs[s.region], rate) })
	}
	if err := g.Wait(); err != nil {
		return 0, fmt.Errorf("generate events: %w", err)
	}
	now := time.Now().UnixMilli()
	for _, s := range t.sources {
		if err := t.write(writing, s, logs[s.region], now, []event{s.script.closing(now)}); err != nil {
			return 0, fmt.Errorf("generate events: %w", err)
		}
	}
	return closingTime(now) - bound, nil
}

// runUnchecked writes until ctx ends, and keeps no account of what it writes.
func (t *traffic) runUnchecked(ctx context.Context, brokers map[string][]string, logger hclog.Logger) error {
	logs, err := workload.DialLogs(ctx, brokers, logger)
	if err != nil {
		return fmt.Errorf("generate events: %w", err)
	}
	defer logs.Close()
	g, writing := errgroup.WithContext(ctx)
	for _, s := range t.sources {
		g.Go(func() error {
			for now, due := range workload.Due(writing, float64(t.rate)/float64(len(t.sources)), batchEvery, maxBatch) {
				if err := logs[s.region].Produce(writing, s.messages(now.UnixMilli(), s.next(now, due))); err != nil && ctx.Err() == nil {
					return fmt.Errorf("generate events: %w", err)
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// next returns a source's next events, as they reach the log at now.
func (s *source) next(now time.Time, n int) (batch []event) {
	for range n {
		batch = append(batch, s.script.next(now.UnixMilli()))
	}
	return batch
}

func (s *source) messages(now int64, batch []event) []log.Message {
	return lists.Map(batch, func(e event) log.Message {
		return log.Message{Topic: s.topic, Partition: s.partition, Timestamp: now, Value: e.body}
	})
}

// feed writes rate events per second to a source until ctx ends. It catches up after a slow log has held it up, with
// batches of at most maxBatch.
func (t *traffic) feed(ctx, writing context.Context, s *source, p workload.Log, rate float64) error {
	var marked time.Time
	for now, due := range workload.Due(ctx, rate, batchEvery, maxBatch) {
		batch := s.next(now, due)
		if s.probe != nil && now.Sub(marked) >= markerEvery {
			marked = now
			batch = append(batch, s.script.mark(now.UnixMilli()))
		}
		if err := t.write(writing, s, p, now.UnixMilli(), batch); err != nil {
			return err
		}
	}
	return nil
}

// write writes a batch to a source's log at the time now, and adds it to what is expected.
func (t *traffic) write(ctx context.Context, s *source, p workload.Log, now int64, batch []event) error {
	events := s.judge(now, batch)
	sent := time.Now()
	if err := p.Produce(ctx, s.messages(now, batch)); err != nil {
		return err
	}
	next := s.written.Add(int64(len(batch)))
	if slices.ContainsFunc(batch, func(e event) bool { return e.marker }) {
		s.probe.sent(marker{sent: sent, after: &watershedv1.SourcePoint{Region: s.region, Topic: s.topic, Partition: s.partition, Offset: next}})
	}
	return t.expected.add(s, events)
}

// judge counts the outcomes of a batch that reaches the log at now, and returns the events that count for rows.
func (s *source) judge(now int64, batch []event) (events []*oracle.Event) {
	for i, e := range batch {
		judged, reason := s.reader.Read(oracle.Record{Offset: s.written.Load() + int64(i), Value: e.body, LogTime: now})
		s.counts[outcomeOf[reason]]++
		if judged != nil {
			events = append(events, judged)
		}
	}
	return events
}

// counts adds up the outcomes in some regions, once the writers have ended.
func (t *traffic) counts(regions ...string) (sum workload.Counts) {
	for _, s := range t.sources {
		if slices.Contains(regions, s.region) {
			for i, n := range s.counts {
				sum[i] += n
			}
		}
	}
	return sum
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
