package worker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// silentLog is how long a log that is read for a proof may yield no record. Tests shorten it.
var silentLog = 30 * time.Second

// VerifyMark reads a source's log from one mark and reports whether it meets a later one: whether a region at that mark has read
// the same records. It fails if the log does not reach that far, and gets no further for a while.
func VerifyMark(ctx context.Context, from log.Readable, s crdt.Source, start, to crdt.Mark, logger hclog.Logger) (bool, error) {
	at := start
	var h crdt.Hasher
	err := follow(ctx, from, s, start, logger, func(batches []log.Batch) (bool, error) {
		for i := range batches {
			for j := range batches[i].Records {
				if rec := &batches[i].Records[j]; at.Offset < to.Offset {
					at = crdt.Mark{Offset: rec.Offset + 1, Chain: at.Chain.Next(rec.Hash(&h)), Answers: at.Answers}
				}
			}
		}
		return at.Offset >= to.Offset, nil
	})
	return err == nil && at == to, err
}

// VerifyMarkAndAnswers is VerifyMark for a source whose job has a function or a schema registry: a region at the later mark has read the same records and had the same answers. It
// waits while the function does not answer. passed are the offsets of the records that verdicts have passed over.
func VerifyMarkAndAnswers(ctx context.Context, deployment string, from log.Readable, j *plan.Plan, functions processor.Functions, catalogs processor.Catalogs,
	s crdt.Source, passed []int64, start, to crdt.Mark, logger hclog.Logger) (bool, error) {
	feed := batcher.New(j, crdt.GenerationID{}, s.Region, 1)
	first := crdt.Point{Offset: start.Offset, Watermark: crdt.MinTime, Chain: start.Chain, Answers: start.Answers}
	if _, err := feed.Add(s, layoutOf(deployment, j, s, catalogs), []crdt.Point{first}); err != nil {
		return false, err
	}
	reader, err := feed.Reader(s)
	if err != nil {
		return false, err
	}
	preEvaluator, err := reader.PreEvaluator()
	if err != nil {
		return false, err
	}
	calls := &caller{functions: functions, process: j.Sources()[s.Input].Process, preEvaluator: preEvaluator, logger: logger, metrics: NewMetrics(nil),
		schemas: schemasOf(&j.Sources()[s.Input], s.Region, catalogs), passed: map[log.Partition][]int64{partition(s): passed}}
	at := start
	err = follow(ctx, from, s, start, logger, func(batches []log.Batch) (bool, error) {
		batches, beyond := slices.Clone(batches), false
		for i := range batches { // a record after the mark may be one that has no answer
			if n := slices.IndexFunc(batches[i].Records, func(r log.Record) bool { return r.Offset >= to.Offset }); n >= 0 {
				batches[i].Records, beyond = batches[i].Records[:n], true
			}
		}
		evaluated, err := calls.prepare(ctx, batches)
		if err != nil {
			return false, err
		}
		next := 0
		for _, b := range batches {
			if ignore := func(*log.Record, outcome.Decision) {}; evaluated == nil {
				err = reader.ReadAll(b.Records, ignore)
			} else {
				err = reader.TakeAll(b.Records, evaluated, next, ignore)
			}
			if err != nil {
				return false, err
			}
			next += len(b.Records)
		}
		feed.Flush(0) // only the point matters, and the cells of hours of a log would not fit in memory
		p, _ := feed.Point(s)
		at = p.Mark()
		return beyond || at.Offset >= to.Offset, nil
	})
	return err == nil && at == to, err
}

// follow reads a source's log from a mark on until take says that it was enough.
func follow(ctx context.Context, from log.Readable, s crdt.Source, start crdt.Mark, logger hclog.Logger, take func([]log.Batch) (bool, error)) error {
	r, err := from.Open(logger)
	if err != nil {
		return err
	}
	defer r.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(silentLog, func() {
		cancel(fmt.Errorf("partition %v has returned no record for %v, so reading it again to verify the job's input has failed: check that the partition is online", s, silentLog))
	})
	defer silence.Stop()
	if err := r.Assign(ctx, log.Position{Partition: partition(s), Offset: start.Offset})[0]; err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	for enough, err := take(nil); !enough; {
		if err != nil {
			return err
		}
		batches, polled := r.Poll(ctx, pollLimit)
		if polled != nil {
			return cmp.Or(context.Cause(ctx), polled)
		}
		for i := range batches {
			if err := batches[i].Err; err != nil {
				return err
			}
		}
		if !slices.ContainsFunc(batches, func(b log.Batch) bool { return len(b.Records) > 0 }) {
			continue
		}
		silence.Stop() // a function may take long
		enough, err = take(batches)
		silence.Reset(silentLog)
	}
	return nil
}
