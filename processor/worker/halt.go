package worker

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/outcome"
)

// A source halts in front of a record that the job can't apply; see operator.Gate. Nothing is stored for that, since any worker finds the
// record again. The source stays with its task, which does not read it. So it is not idle, and time waits for it.

// halt is where a source waits for an operator.
type halt struct {
	outcome.Halt
	point int64 // the offset of the source's point in front of the record
}

// gate returns the one that a task reads a source through.
func (t *task) gate(ctx context.Context, s *source) batcher.Gate {
	return batcher.Gate{
		Admits: func(offset int64) bool { return offset < s.furthest.Offset || t.f.admits(s.ID, offset) },
		Recall: func(offset int64) []*evaluator.Result { return t.recall(ctx, s, offset) },

		Replicates: t.f.w.config.Replicated && !t.f.job.Scope.Regional,
	}
}

// admits reports whether an operator has skipped a record, or the main task has taken it.
func (f *feeder) admits(s crdt.Source, offset int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return offset < f.mu.skips[s] || offset < f.mu.at[s].offset
}

// haltAt ends the task, once the shards have the records before a halt. The next one leaves the source alone.
func (t *task) haltAt(s *source, h *outcome.Halt) {
	at, _ := t.feed.Point(s.ID)
	t.end(errRestart)
	t.f.mu.Lock()
	defer t.f.mu.Unlock()
	_, known := t.f.mu.halts[s.ID]
	if _, ours := t.f.mu.sources[s.ID]; !ours || known || h.Offset < t.f.mu.skips[s.ID] {
		return
	}
	t.f.mu.halts[s.ID] = halt{*h, at.Offset}
	t.f.w.metrics.stopped.Inc()
	t.logger.Error("a source is stopped: the job can't apply its next record; `watershed job show` says why", "source", s.ID.String(), "offset", h.Offset)
}

// halted reports whether a source stands in front of its halt.
func (t *task) halted(s *source) bool {
	at, _ := t.feed.Point(s.ID)
	t.f.mu.Lock()
	defer t.f.mu.Unlock()
	h, ok := t.f.mu.halts[s.ID]
	if ok && s.furthest.Offset > h.Offset { // another region has gone past it
		t.f.releaseLocked(s.ID)
		return false
	}
	return ok && at.Offset >= h.point
}

// skipLocked takes the skips of an assignment, and lets the sources go on that they concern.
func (f *feeder) skipLocked(skips map[crdt.Source]int64) {
	f.mu.skips = skips
	for s, h := range f.mu.halts {
		if _, ours := f.mu.sources[s]; !ours || h.Offset < skips[s] {
			f.releaseLocked(s)
			f.restartLocked()
		}
	}
}

func (f *feeder) releaseLocked(s crdt.Source) {
	delete(f.mu.halts, s)
	f.w.metrics.stopped.Dec()
}

// forgetHalts takes those of a feeder that has ended out of the metric.
func (f *feeder) forgetHalts() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for s := range f.mu.halts {
		f.releaseLocked(s)
	}
}

// reportHaltLocked adds a source's halt to its report.
func (f *feeder) reportHaltLocked(r *Report) {
	if h, ok := f.mu.halts[r.Source]; ok {
		r.Halt, r.Waits, r.Fails, r.Idle = &h.Halt, h.Error(), true, false
	}
}

// Bounds of a recall, for which the task's other sources wait.
const (
	recalledRecords, recalledBytes = 256, 1 << 20
	recallWithin                   = 5 * time.Second
)

// recall implements fieldstats.Recall. It can't read a copy of a log.
func (t *task) recall(ctx context.Context, s *source, offset int64) []*evaluator.Result {
	c, ok := t.f.log.(log.Cluster)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recallWithin)
	defer cancel()
	results, err := t.evaluateBefore(ctx, c, s, offset)
	if err != nil {
		t.logger.Warn("the schemas of a source's earlier records can't be read", "source", s.ID.String(), "error", err)
	}
	return results
}

func (t *task) evaluateBefore(ctx context.Context, c log.Cluster, s *source, offset int64) (results []*evaluator.Result, _ error) {
	spans, err := c.Spans(ctx, s.ID.Topic)
	if err != nil {
		return nil, err
	}
	preEvaluator, err := s.reader.PreEvaluator()
	if err != nil {
		return nil, err
	}
	for from := max(spans[partition(s.ID)].Start, offset-recalledRecords); from < offset; {
		records, next, err := c.Fetch(ctx, partition(s.ID), from, recalledBytes)
		if err != nil || next <= from {
			return nil, err
		}
		records, from = recordsBelow(records, offset), next
		if a := t.callers[int(s.ID.Input)]; a != nil && a.schemas != nil {
			if _, err := processor.LookUp(ctx, a.schemas.catalog, records, a.schemas.keys); err != nil {
				return nil, err
			}
		}
		var evaluated evaluator.Results
		preEvaluator.Evaluate(records, &evaluated)
		for i := range records {
			l := evaluated.At(i)
			results = append(results, &evaluator.Result{Writer: l.Writer, States: l.States})
		}
	}
	return results, nil
}
