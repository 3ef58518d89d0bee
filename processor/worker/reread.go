package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// rereadBytes is the size in memory at which a Rereading hands its cells over.
const rereadBytes = 8 << 20

// Remaining returns the first offset that a source's log still holds, and the timestamp of its first record. It fails unless the
// log holds the record before a point.
func Remaining(ctx context.Context, c log.Cluster, s crdt.Source, at crdt.Point) (offset, timestamp int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, silentLog)
	defer cancel()
	if _, err := c.Check(ctx, log.Position{Partition: partition(s), Offset: at.Offset, Last: at.Last}); err != nil {
		return 0, 0, err
	}
	spans, err := c.Spans(ctx, s.Topic)
	if err != nil {
		return 0, 0, err
	}
	start := spans[partition(s)].Start
	for offset := start; offset < at.Offset; {
		records, next, err := c.Fetch(ctx, partition(s), offset, 1)
		switch {
		case err != nil:
			return 0, 0, err
		case len(records) > 0:
			return start, records[0].Timestamp, nil
		case next <= offset:
			return 0, 0, log.ErrTruncated
		}
		offset = next
	}
	return 0, 0, log.ErrRecordsGone
}

// Rereading judges one source's records again, with the operator of a worker and none of its flushes, retries and restarts.
type Rereading struct {
	Deployment string // as in Config
	Log        log.Readable
	Job        *plan.Plan
	Functions  processor.Functions
	Catalogs   processor.Catalogs
	Source     crdt.Source
	Passed     []int64 // the offsets of the records that verdicts have passed over
	Logger     hclog.Logger
}

// Run reads from a point up to the last of some rising offsets. It calls take at each of these, and now and then between them,
// with its point and the cells of the records since the last call. It fails if the log has no record just before such an offset,
// or if the log, the function or the schema registry gives no answer for a while.
func (r Rereading) Run(ctx context.Context, from crdt.Point, stops []int64, take func(crdt.Point, []crdt.Delta) error) error {
	s, in := r.Source, &r.Job.Sources()[r.Source.Input]
	x := &rereader{feed: batcher.New(r.Job, crdt.GenerationID{}, s.Region, 1), source: s, stops: stops, take: take}
	_, err := x.feed.Add(s, layoutOf(r.Deployment, r.Job, s, r.Catalogs), []crdt.Point{from})
	if err != nil {
		return err
	}
	x.reader, err = x.feed.Reader(s)
	if err != nil {
		return err
	}
	preEvaluator, err := x.reader.PreEvaluator()
	if err != nil {
		return err
	}
	x.calls = &caller{functions: r.Functions, process: in.Process, preEvaluator: preEvaluator, logger: r.Logger, metrics: NewMetrics(nil),
		schemas: schemasOf(in, s.Region, r.Catalogs), passed: map[log.Partition][]int64{partition(s): r.Passed}}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer clock.Beside(ctx, func(ctx context.Context) { // a caller asks for ever
		for failed := false; clock.Sleep(ctx, silentLog/2); {
			why := x.calls.waits()
			if failed && why != "" {
				cancel(errors.New(why))
			}
			failed = why != ""
		}
	})()
	err = follow(ctx, r.Log, s, from.Mark(), r.Logger, func(batches []log.Batch) (enough bool, err error) {
		for i := 0; i < len(batches) && err == nil; i++ {
			err = x.read(ctx, batches[i])
		}
		return err == nil && len(x.stops) == 0, err
	})
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// rereader is a Rereading that runs.
type rereader struct {
	feed   *batcher.Batcher
	reader batcher.Reader
	calls  *caller
	source crdt.Source
	stops  []int64 // that lie ahead
	take   func(crdt.Point, []crdt.Delta) error

	flushed time.Time
}

// read judges a batch's records up to the last stop. A record after it may be one that the function does not answer.
func (x *rereader) read(ctx context.Context, b log.Batch) error {
	for rest := b.Records; len(rest) > 0 && len(x.stops) > 0; {
		n := slices.IndexFunc(rest, func(r log.Record) bool { return r.Offset >= x.stops[0] })
		if n == 0 {
			return fmt.Errorf("%w: the partition no longer has the record that the job read at offset %d, so the job's input can't be read again: check whether the topic was truncated, compacted or recreated", log.ErrRewritten, x.stops[0]-1)
		} else if n < 0 {
			n = len(rest)
		}
		b.Records, rest = rest[:n], rest[n:]
		evaluated, err := x.calls.prepare(ctx, []log.Batch{b})
		if ignore := func(*log.Record, outcome.Decision) {}; err == nil && evaluated == nil {
			err = x.reader.ReadAll(b.Records, ignore)
		} else if err == nil {
			err = x.reader.TakeAll(b.Records, evaluated, 0, ignore)
		}
		if err != nil {
			return err
		}
		if err := x.flush(); err != nil {
			return err
		}
	}
	return nil
}

// flush hands the cells over at a stop, when they are large, and when the caller has had no news for long.
func (x *rereader) flush() error {
	at, _ := x.feed.Point(x.source)
	if at.Offset == x.stops[0] {
		x.stops = x.stops[1:]
	} else if x.feed.Size() < rereadBytes && time.Since(x.flushed) < time.Second {
		return nil
	}
	x.flushed = time.Now()
	return x.take(at, x.feed.Flush(0).Deltas)
}
