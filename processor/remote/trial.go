package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// maxCanaries is how many other records a trial tries as its canary.
	maxCanaries = 3
	// maxPassed is how many records of a pipe's function, or events of a fold, may be proved to crash it within an hour.
	// Beyond that the processor itself counts as broken. For jobs, the registry keeps a similar bound.
	maxPassed = 10
)

// try finds out whether the record or the processor is at fault when a record sent alone gets no answer.
func (q *invocation) try(ctx context.Context, record *sheet.Sheet, number int, failed error) (a *sheet.Answer, _ error) {
	named := func(why error) error {
		return &sheet.Fault{Record: number, What: fmt.Sprintf("the processor does not answer this record, even when it is sent alone: %v", why)}
	}
	canaries := q.canaries(number)
	if q.p.cfg.Socket != "" || len(canaries) == 0 || q.process.Recorded && isTransient(failed) {
		return nil, named(failed)
	}
	proved, err := q.p.prove(ctx, q.process.Function, q.process.Recorded, func(fresh *Processor) (ended bool, err error) {
		alone := *q
		alone.p = fresh
		a, ended, err = alone.trial(ctx, record, canaries)
		return ended && unanswered(err), err
	})
	switch {
	case proved:
		return nil, &sheet.Fault{Record: number, Proved: true,
			What: fmt.Sprintf("the processor answers other records, and not this one, asked %d times: %v", maxTries, err)}
	case err != nil && q.process.Recorded && ctx.Err() == nil: // so the pipe writes the records before it
		return nil, named(err)
	}
	return a, err
}

// isTransient reports whether a process said, as it exited, that its error may be temporary.
func isTransient(err error) bool {
	_, ok := errors.AsType[tempFailExit](err)
	return ok
}

// prove reports whether a record is at fault. A shared process proves nothing: another job's batch may have crashed it, or
// it may crash on any input. So the record must crash maxTries fresh processes, each of which has just answered another
// record, the canary; trial reports whether it crashed one. A function whose answers are recorded may call a service, so
// an exit that blames the service proves nothing. The error is the last trial's.
func (p *Processor) prove(ctx context.Context, function string, recorded bool, trial func(fresh *Processor) (ended bool, err error)) (_ bool, err error) {
	select {
	case p.trials <- struct{}{}: // each takes the memory of one more process
		defer func() { <-p.trials }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	lately := slices.DeleteFunc(p.passed[function], func(at time.Time) bool { return time.Since(at) > time.Hour })
	p.passed[function] = lately
	if recorded && len(lately) >= maxPassed {
		return false, fmt.Errorf("processing waits at this record: fix the UDF. %d other records were skipped within an hour because they crashed the UDF process, and that is the limit, so this record is not skipped", len(lately))
	}
	cfg := p.cfg
	cfg.Processes = 1
	for range maxTries {
		fresh, ended := Start(cfg), false
		ended, err = trial(fresh)
		if fresh.Close(); !ended || ctx.Err() != nil || recorded && isTransient(err) {
			return false, err
		}
	}
	if recorded {
		p.passed[function] = append(lately, time.Now())
	}
	return true, err
}

// canaries returns the records to send before the one with the given number: one that the function has answered, and
// others of the same call.
func (q *invocation) canaries(number int) (list []*sheet.Sheet) {
	q.p.mu.Lock()
	known := q.p.mu.canaries[q.process.Function]
	q.p.mu.Unlock()
	if known != nil {
		list = append(list, known)
	}
	for row := q.records.Rows - 1; row >= 0 && len(list) < maxCanaries; row -= max(1, q.records.Rows/maxCanaries) {
		if row != number {
			list = append(list, q.records.Pick([]int{row}))
		}
	}
	return list
}

// trial asks a fresh process about a canary, and then about the record. healthy is false if it did not get past the
// canaries.
func (q *invocation) trial(ctx context.Context, record *sheet.Sheet, canaries []*sheet.Sheet) (a *sheet.Answer, healthy bool, err error) {
	for _, canary := range canaries {
		if a, err = q.sendBatch(ctx, canary, q.p.cfg.Deadline); err == nil && a.Refused(0) == "" { // an SDK may refuse without calling the function
			a, err = q.sendBatch(ctx, record, q.p.cfg.Deadline)
			return a, true, err
		}
		if err != nil && !unanswered(err) {
			return nil, false, err
		}
	}
	if err == nil {
		return nil, false, errors.New("the UDF may be broken: it does not respond to this record, and rejects the other records that were tried as a test. This record is not skipped, so processing waits at it: check the UDF")
	}
	return nil, false, fmt.Errorf("the UDF server fails on other records too, so this record is not skipped: %w", err)
}

// keepCanary remembers a record of a batch that the function has answered.
func (p *Processor) keepCanary(function string, batch *sheet.Sheet, a *sheet.Answer) {
	for row := range batch.Rows {
		if a.Refused(row) == "" {
			canary := batch.Copy(row)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.mu.canaries[function] = canary
			return
		}
	}
}
