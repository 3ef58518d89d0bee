package worker

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/loan"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/meter"
)

// pollLimit bounds the records of one poll: so many are still in the processor's cache when they are judged.
const pollLimit = 1024

// fetched is one poll of one input. Its records are valid until ack is closed.
type fetched struct {
	input     int
	batches   []log.Batch
	ack       chan struct{}
	evaluated *evaluator.Results // by the caller of an input with a function, else nil
	next      int                // the number in looked of the next record
}

func recordsIn(batches []log.Batch) (n int) {
	for i := range batches {
		n += len(batches[i].Records)
	}
	return n
}

// readInput hands every poll of an input's reader to out, one at a time. The next poll begins when the task has acknowledged
// the last one, so a task that takes nothing fetches nothing. It returns nil when ctx ends. calls is nil for an input without a function.
func readInput(ctx context.Context, r log.Consumer, input int, calls *caller, rate *limiter, out chan<- fetched) error {
	if !calls.awaitResume(ctx) {
		return nil
	}
	if calls != nil && calls.process != nil { // the function may hang
		ctx = loan.Long(ctx)
	}
	defer calls.release()
	for {
		batches, err := r.Poll(ctx, rate.pollSize(calls.pollSize(), limitedPoll))
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read input %d: %w", input, err)
		}
		if !rate.wait(ctx, recordsIn(batches)) {
			return nil
		}
		f := fetched{input: input, batches: batches}
		var stopped []log.Batch
		if calls != nil {
			calls.work.Set(preparation(calls.process))
			f.batches, stopped = calls.cutAtUnknown(ctx, batches)
			f.evaluated, err = calls.ask(ctx, f.batches)
			calls.work.Set(meter.Idle)
			if ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
		}
		if !f.handTo(ctx, out) {
			return nil
		}
		calls.release()
		for _, b := range stopped {
			r.Remove(b.Partition)
		}
		if stopped != nil && !(fetched{input: input, batches: stopped}).handTo(ctx, out) {
			return nil
		}
	}
}

// handTo gives the poll to a task, and waits until that has taken it. It returns false when ctx has ended.
func (f fetched) handTo(ctx context.Context, task chan<- fetched) bool {
	f.ack = make(chan struct{})
	select {
	case task <- f:
	case <-ctx.Done():
		return false
	}
	select {
	case <-f.ack:
		return true
	case <-ctx.Done():
		return false
	}
}
